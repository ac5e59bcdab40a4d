// Runs the example tests in examples/tests, each under its test runner. The Jest example needs the
// built package, so it runs in package/tools.test.ts.

import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { execute } from '@klamm/base/fixture'
import { expect, test } from 'vitest'

const cwd = fileURLToPath(new URL('../../../examples/tests/', import.meta.url))

/** Runs a command and returns its stdout and stderr, without colour codes. */
async function run(command: string, args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await execute(command, args, { cwd })
  return stripVTControlCharacters(stdout + stderr)
}

test("Node's own", async () => {
  expect(await run(process.execPath, ['--test', 'node.test.ts'])).toMatch(/pass 2\n.*fail 0\n/)
})

test('the example for queues', async () => {
  expect(await run(process.execPath, ['--test', 'queues.test.ts'])).toMatch(/pass 4\n.*fail 0\n/)
})

test('vitest', async () => {
  const output = await run('node_modules/.bin/vitest', ['run', 'vitest.test.ts'])
  expect(output).toMatch(/Tests +2 passed/)
})
