// The state file of a cluster whose supervisor was killed.

import { temporaryDirectory } from '@klamm/base/fixture'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { readStateFile, StateFile } from './state-file.ts'

test('after an interrupted delete, the state file contains only the operation history', async () => {
  const directory = temporaryDirectory()
  const stateFile = await StateFile.open(directory, new TestClock(), 'test')
  await stateFile.updateFields({ begunWith: 2, users: { ada: 'hash' } })
  const made = await stateFile.begin('create', ['the cluster is made'])
  expect(await readStateFile(directory)).toMatchObject({ begunWith: 2, users: { ada: 'hash' } })
  await stateFile.end(made)
  await stateFile.begin('delete', ['the cluster is deleted'])
  const { begunWith, users, operations } = await readStateFile(directory)
  expect([begunWith, users]).toEqual([undefined, {}])
  expect(operations.map(({ kind }) => kind)).toEqual(['create', 'delete'])
})
