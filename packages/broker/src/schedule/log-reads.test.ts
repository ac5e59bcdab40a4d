import { BatchBuilder } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ShareBroker } from '../apis/testing/share-broker.ts'
import type { ListedEntry } from './core/schedule-index.ts'
import { readEntries } from './log-reads.ts'
import { maxBatchHeaders } from './schedule-records.ts'

function job(id: string, headerCount: number): Uint8Array {
  const builder = new BatchBuilder()
  const headers = Array(headerCount).fill({ key: '', value: null })
  const key = new TextEncoder().encode(id)
  builder.append({ key, value: key, timestamp: 1, headers })
  return builder.build({ compression: 'gzip' })
}

test('a read opens no further batch after a million headers, however well they compress', async () => {
  const broker = await ShareBroker.open()
  await broker.append([job('a', 1), job('b', maxBatchHeaders - 1), job('c', 1)])
  const entries = ['a', 'b', 'c'].map((id, offset) => ({ id, offset, kind: 'job', dueMs: 0 }))
  const budget = { readBytes: 1e9, recordBytes: 1e9 }
  const read = readEntries(broker.partition(), entries as ListedEntry[], budget)
  expect(read.map(({ entry }) => entry.id)).toEqual(['a', 'b'])
})
