// Tests setup.cjs and launch.sh on machines without a usable pinned Node, in a checkout with a fake
// `npx`.

import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { temporaryDirectory } from '../packages/base/src/testing/fixture.ts'
import { repositoryRoot } from './repository.ts'

let root = ''
const pinned = (): string => join(root, 'node_modules', '.bin', 'node')

beforeEach(() => {
  root = temporaryDirectory()
  for (const path of ['package.json', 'scripts/setup.cjs', 'scripts/launch.sh']) {
    cpSync(join(repositoryRoot, path), join(root, path))
  }
  mkdirSync(join(root, 'node_modules', '.bin'), { recursive: true })
  writeFileSync(join(root, 'npx'), '#!/bin/sh\n: > installed\n', { mode: 0o755 })
})

function setUp(platform: string, version: string, args: string[] = [], env = {}) {
  const pretend = `Object.defineProperty(process, 'platform', { value: '${platform}' })
    Object.defineProperty(process.versions, 'node', { value: '${version}' })`
  writeFileSync(join(root, 'machine.cjs'), pretend)
  const all = ['-r', './machine.cjs', 'scripts/setup.cjs', ...args]
  const options = { cwd: root, env: { PATH: root, ...env }, encoding: 'utf8' } as const
  const { status, stderr } = spawnSync(process.execPath, all, options)
  return { status, stderr, hasInstalled: existsSync(join(root, 'installed')) }
}

const works = { status: 0, stderr: '', hasInstalled: true }
const sentence = expect.stringMatching(/^Install Node.js 26 or newer .* Node.js 24.3.0, .*\.\n$/)

test('on macOS, uses the system Node 26, and prints install instructions if Node is older', () => {
  expect(setUp('darwin', '24.3.0')).toEqual({ status: 1, stderr: sentence, hasInstalled: false })
  expect(setUp('darwin', '26.0.0')).toEqual(works)
})

test('on Windows, nothing is installed, and the error names WSL', () => {
  const refused = { status: 1, stderr: expect.stringContaining('use WSL'), hasInstalled: false }
  const npm = { npm_config_user_agent: 'npm/11', npm_command: 'install' }
  expect(setUp('win32', '26.0.0', ['platform'])).toEqual(refused)
  expect(setUp('win32', '24.3.0', ['prepare'], npm)).toEqual(refused)
  expect(setUp('linux', '20.19.0', ['platform'])).toEqual({ ...works, hasInstalled: false })
})

test.each([
  ['26.0.0', works],
  ['24.3.0', { status: 1, stderr: sentence, hasInstalled: true }],
])('a pinned Node that cannot run, as on Alpine, does not hide Node %s', (version, outcome) => {
  writeFileSync(pinned(), '#!/missing/loader\n', { mode: 0o755 })
  expect(setUp('linux', version)).toEqual(outcome)
  expect(existsSync(pinned())).toBe(false)
})

test('`prepare` builds with the pinned Node for npm install, and not for pnpm or npx', () => {
  writeFileSync(pinned(), '#!/bin/sh\necho "$1" >&2\n', { mode: 0o755 })
  const prepare = (agent: string, command: string) =>
    setUp('linux', '20.19.0', ['prepare'], { npm_config_user_agent: agent, npm_command: command })
  const nothing = { ...works, hasInstalled: false }
  expect([prepare('pnpm/12', 'install'), prepare('npm/11', 'exec')]).toEqual([nothing, nothing])
  expect(prepare('npm/11', 'install')).toEqual({
    ...works,
    stderr: expect.stringMatching(/build.ts/),
  })
})

function launch(npx: string) {
  symlinkSync(process.execPath, join(root, 'node'))
  writeFileSync(join(root, 'npx'), `#!/bin/sh\necho installing\n${npx}\n`)
  const env = { PATH: `${dirname(pinned())}:${root}:/usr/bin:/bin` }
  return spawnSync('sh', ['scripts/launch.sh', 'node', 'a b'], { cwd: root, env, encoding: 'utf8' })
}

test("a script runs on the Node that has just been installed, in the launcher's process", () => {
  writeFileSync(join(root, 'downloaded'), '#!/bin/sh\necho "$$ $1"\n', { mode: 0o755 })
  const { pid, stdout } = launch('mv downloaded node_modules/.bin/node')
  expect(stdout).toBe(`${pid} a b\n`)
})

test('a script does not start if the installation fails', () => {
  expect(launch('exit 7')).toMatchObject({ status: 7, stdout: '' })
})
