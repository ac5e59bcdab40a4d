// The bundle under the fake timers of each test runner. A process can import Klamm only once, so
// each case has its own.

import { cpSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { bundledApplication } from './bundled.ts'
import { tool } from './installed.ts'

const runners = {
  'node:test': {
    header: "const { mock, test } = require('node:test')",
    fake: 'mock.timers.enable()',
    args: async () => ['--test-reporter=tap', 'user.test.cjs'],
    passed: /# pass 1\n/,
  },
  vitest: {
    header: '',
    fake: 'vi.useFakeTimers({ now: 0 })',
    args: async () => [
      join(repositoryRoot, 'node_modules', 'vitest', 'vitest.mjs'),
      ...['run', '--globals', '--testTimeout=200000'],
    ],
    passed: /Tests +1 passed/,
  },
  Jest: {
    header: '',
    fake: 'jest.useFakeTimers()',
    args: async () => [
      join(await tool('jest', '30.5.2'), 'bin', 'jest.js'),
      ...[
        '-i',
        '--no-cache',
        '--config',
        '{"testTimeout":200000,"transform":{},"testRegex":"test.cjs"}',
      ],
    ],
    passed: /Tests: +1 passed/,
  },
}

const cases = [
  ['node:test', 'before the import', 'inline', true],
  ['node:test', 'after the start', 'process', true],
  ['vitest', 'before the start', 'inline', false],
  ['Jest', 'before the import', 'worker', true],
] as const

const everyCase = (Object.keys(runners) as (keyof typeof runners)[]).flatMap(runner =>
  ['before the import', 'before the start', 'after the start'].flatMap(moment => [
    [runner, moment, 'inline', false] as const,
    ...['inline', 'worker', 'process'].map(mode => [runner, moment, mode, true] as const),
  ]),
)

test.each(process.env.EVERY_CASE ? everyCase : [...cases])(
  '%s fakes its timers %s: %s, with a disk: %s',
  async (runner, moment, mode, hasDisk) => {
    const { header, fake, args, passed } = runners[runner]
    const cwd = temporaryDirectory()
    symlinkSync(join(bundledApplication, 'node_modules'), join(cwd, 'node_modules'))
    cpSync(join(import.meta.dirname, 'app', 'fake-timers.cjs'), join(cwd, 'scenario.cjs'))
    const given = `{ ...${JSON.stringify({ moment, mode, hasDisk })}, fake: () => ${fake} }`
    const body = `test('a queue', () => require('./scenario.cjs').scenario(${given}))`
    writeFileSync(join(cwd, 'user.test.cjs'), `${header}\n${body}\n`)
    const options = { cwd, env: { ...process.env, NO_COLOR: '1' }, timeout: 240_000 }
    const { stdout, stderr } = await execute(process.execPath, await args(), options)
    expect(stdout + stderr).toMatch(passed)
  },
)
