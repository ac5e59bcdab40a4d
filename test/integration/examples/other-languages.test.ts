// Runs the pytest and Go examples under `klamm test`. They install their clients first.

import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { bundledCommand } from '../package/bundled.ts'
import { cachedDirectory } from '../package/cached-directory.ts'

const examples = join(repositoryRoot, 'examples/tests')
const works = (file: string, ...args: string[]): boolean => spawnSync(file, args).status === 0

/** Resolves with the output, which says why if the command fails. */
async function underKlamm(folder: string, command: readonly string[], env = {}): Promise<string> {
  const args = [bundledCommand, 'test', '--topic', 'orders', '--', ...command]
  const options = { cwd: join(examples, folder), env: { ...process.env, ...env } }
  const { stdout } = await execute(process.execPath, args, options).catch(error => {
    throw new Error(`${error.message}\n${error.stdout}`)
  })
  return stdout
}

test('pytest with confluent-kafka', async ({ skip }) => {
  skip(!works('python3', '-m', 'pip', '--version'), 'install Python with pip')
  const requirements = join(examples, 'pytest/requirements.txt')
  const hash = createHash('sha256').update(readFileSync(requirements))
  const key = hash.update(spawnSync('python3', ['--version']).stdout).digest('hex')
  const packages = await cachedDirectory('pytest', key, async directory => {
    const install = ['-m', 'pip', 'install', '--quiet', '--target', directory]
    await execute('python3', [...install, '-r', requirements])
  })
  const pytest = ['python3', '-B', '-m', 'pytest', '-p', 'no:cacheprovider']
  const env = { PYTHONPATH: packages, PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1' }
  expect(await underKlamm('pytest', pytest, env)).toMatch(/= 3 passed in /)
})

test('go test with franz-go', async ({ skip }) => {
  skip(!works('go', 'version'), 'install Go')
  const output = await underKlamm('go', ['go', 'test', '-v', '-count=1'])
  expect(output.match(/^--- \w+/gm)).toEqual(['--- PASS', '--- PASS'])
})
