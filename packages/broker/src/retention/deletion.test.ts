// When a request to delete records is acknowledged.

import { expect, test } from 'vitest'
import {
  brokers,
  followerFetches,
  openReplica,
  partitionImage,
} from '../partition/testing/replica.ts'

test('waits while the ISR is below its minimum, since an offline replica may lead again', async () => {
  const replica = await openReplica({ 'min.insync.replicas': '2' })
  const { partition } = replica
  const alone = { brokerEpoch: 10, eligible: new Map([[1, 10]]) }
  partition.lead(partitionImage({ isr: [1], elr: [2] }), alone)
  const answers: string[] = []
  partition.whenDeleted(0, error => answers.push(error))
  expect(answers).toEqual([])
  partition.lead(partitionImage({ isr: [1, 2], partitionEpoch: 2 }), alone)
  expect(answers).toEqual([])
  // As an ISR member, replica 2 could lead next, so it must confirm that it has deleted the
  // records.
  await followerFetches(replica, 0)
  expect(answers).toEqual(['NONE'])
})

test('completes when all live replicas have deleted the records', async () => {
  const { partition } = await openReplica()
  partition.lead(partitionImage(), brokers)
  const answers: string[] = []
  partition.whenDeleted(0, error => answers.push(error))
  expect(answers).toEqual([])
  partition.leader?.followerFetched({
    replicaId: 2,
    brokerEpoch: 20,
    currentLeaderEpoch: 1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    logStartOffset: 0,
    nowMs: 0,
  })
  partition.whenDeleted(0, error => answers.push(error))
  expect(answers).toEqual(['NONE', 'NONE'])
})
