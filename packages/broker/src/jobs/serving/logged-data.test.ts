import { batchField, jobDataOf, readBatchHeader, sealCrc } from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'
import { openReplica } from '../../partition/testing/replica.ts'
import { LoggedData } from './logged-data.ts'

test('a gap in a batch is damage of the replica, and gives no job the data of another', async () => {
  const { partition, damages } = await openReplica()
  const value = new Uint8Array([7])
  const batch = Buffer.from(rawBatch({ leaderEpoch: 1, records: [{ offsetDelta: 1, value }] }))
  batch.writeInt32BE(1, batchField.lastOffsetDelta)
  batch.writeInt32BE(-2, batchField.baseSequence)
  sealCrc(batch)
  partition.log.append(batch, readBatchHeader(batch))
  const data = new LoggedData(partition)
  expect(data.at(1)).toEqual(jobDataOf(value))
  expect(() => data.at(2)).toThrow('no data of a job at offset 2')
  expect(damages).toEqual([])
  expect(() => data.at(0)).toThrow('no data of a job at offset 0')
  expect(damages).toHaveLength(1)
})
