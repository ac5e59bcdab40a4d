// The tests in examples/tests/bugs pass with the fixed programs, and each finds its program's bug.

import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { filesBelow, readFile, repositoryRoot } from '../../../scripts/repository.ts'

const folder = 'examples/tests/bugs'

async function outputWith(BUGGY: string): Promise<string> {
  const options = { cwd: join(repositoryRoot, folder), env: { ...process.env, BUGGY } }
  const running = execute(process.execPath, ['--test-reporter=tap', 'bugs.test.ts'], options)
  return (await running.catch((failure: { stdout: string }) => failure)).stdout
}

test('the fixed programs pass', async () => {
  expect(await outputWith('0')).toMatch(/# pass 5\n# fail 0\n# cancelled 0\n/)
})

test('each buggy program fails for its own reason', async () => {
  const output = await outputWith('1')
  expect(output).toMatch(/# pass 0\n# fail 5\n/)
  const messages = [...readFile(`${folder}/bugs.test.ts`).matchAll(/assert.*, '(the .*)'\)$/gm)]
  expect(messages).toHaveLength(5)
  for (const [, message] of messages) expect(output).toContain(message)
})

test('the guide quotes the examples', () => {
  const unindented = (code: string): string => code.replaceAll(/^ +/gm, '')
  const sources = unindented(filesBelow([folder], ['.ts']).map(readFile).join(''))
  const blocks = [...readFile('docs/testing/five-bugs.md').matchAll(/^```ts\n(.*?)^```/gms)]
  expect(blocks).toHaveLength(10)
  for (const [, code = ''] of blocks) expect(sources).toContain(unindented(code))
})
