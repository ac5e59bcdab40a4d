import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import {
  developmentDoubt,
  findDevelopmentDirectory,
  productionSign,
} from './development-directory.ts'

function findFromWeb(files: Record<string, string>) {
  const root = temporaryDirectory()
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  const warnings: string[] = []
  const found = findDevelopmentDirectory(join(root, 'web'), text => warnings.push(text))
  return { root, found: relative(root, found), warnings }
}

const workspace = { 'pnpm-workspace.yaml': 'packages: [web]' }

test.each([
  ['ignoredBuiltDependencies:\n  - sharp\n', '.klamm-dev'],
  ['packages:\n  - . # itself\nignoredBuiltDependencies:\n  - sharp\n', '.klamm-dev'],
  ['packages: []\n# packages: [a]\n', '.klamm-dev'],
  ['packages:\r\n\r\n# all\r\n- "*"\r\n', 'web/.klamm-dev'],
])('an inner pnpm-workspace.yaml with %j uses %s', (text, expected) => {
  for (const outer of [workspace, { '.git': '' }])
    expect(findFromWeb({ ...outer, 'web/pnpm-workspace.yaml': text }).found).toBe(expected)
})

test('the jobs of an inner directory move to the root, or are reported', () => {
  const inner = { ...workspace, 'web/.klamm-dev/meta': '' }
  expect(existsSync(join(findFromWeb(inner).root, '.klamm-dev/meta'))).toBe(true)
  const { root, warnings } = findFromWeb({ ...inner, '.klamm-dev/meta': '' })
  expect(warnings.join()).toContain(`KLAMM_BROKER_DATA_DIRECTORY=${root}/web/.klamm-dev`)
})

test.each([
  [{}, undefined],
  [{ pm_id: '0' }, 'pm_id is set'],
  [{ pm_id: '0', NODE_ENV: 'development' }, undefined],
  [{ SUPERVISOR_PROCESS_NAME: 'api' }, 'SUPERVISOR_PROCESS_NAME is set'],
  [{ SYSTEMD_EXEC_PID: `${process.pid}` }, 'systemd has started this process'],
  [{ SYSTEMD_EXEC_PID: `${2 ** 30}`, PM2_HOME: '.pm2' }, undefined],
])('the variables of case %# show whether a process is deployed', (env, sign) => {
  expect(productionSign(env)).toBe(sign)
})

test('only NODE_ENV makes the development directory certain', () => {
  expect(developmentDoubt({ NODE_ENV: 'development', TURBO_HASH: 'a' })).toBeUndefined()
  expect(developmentDoubt({})).toMatch(/NODE_ENV=development$/)
  expect(developmentDoubt({ TURBO_HASH: 'a' })).toContain('passThroughEnv')
})
