// No byte of any file may end a broker's process, or make it serve wrong data (invariant STO-11).

import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { damageBroker } from '../../damage/damaged-broker.ts'
import { bugs } from '../../damage/files/bugs.ts'

function fuzz(...args: readonly string[]): Promise<{ stdout: string }> {
  const program = join(repositoryRoot, 'test/damage/files/main.ts')
  return execute(process.execPath, [program, ...args])
}

test('damage to an LMDB file is harmless, or is reported as corruption', async () => {
  const { stdout } = await fuzz('--seeds', '1', '--damages', '200')
  expect(stdout.match(/: [1-9]\d* reported as corrupt, [1-9]\d* harmless/g)).toHaveLength(4)
})

test.each(bugs)('the file fuzz catches the bug $name', async ({ name }) => {
  const { signal, stderr } = await fuzz('--bug', name).catch(error => error)
  expect(signal ?? stderr).toMatch(/^SIG|, seed \d+, /)
})

test.each(seeds(2))('a broker repairs its damaged files from the others, seed %i', async seed => {
  await damageBroker(seed, 4)
})
