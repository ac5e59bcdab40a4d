// A partition leader's decisions for one batch (appended, durable, fetched by both followers,
// committed), compared with the checksum of a small batch.

import { assert, seededRandom } from '@klamm/base'
import { crc32c } from '@klamm/protocol'
import { EpochCache } from '../../packages/broker/src/log/core/epoch-cache.ts'
import { PartitionLeader } from '../../packages/broker/src/partition/core/partition-leader.ts'
import type { Comparison } from './compare.ts'

const batchRecords = 10
const leaderEpoch = 5

export function comparisons(): Comparison[] {
  const batch = seededRandom('leader').bytes(1024)
  return [
    {
      name: 'commit a batch in a partition',
      variants: [
        { name: 'checksum of 1 KiB', run: () => crc32c(batch) },
        committing('3 replicas', [1, 2, 3]),
        committing('1 replica', [1]),
      ],
    },
  ]
}

function committing(name: string, replicas: readonly number[]) {
  const epochs = new EpochCache()
  const leader = new PartitionLeader({
    brokerId: 1,
    brokerEpoch: 1,
    partition: { leaderEpoch, partitionEpoch: 1, replicas, isr: replicas },
    eligibleBrokers: new Map(replicas.map(id => [id, id])),
    minInsyncReplicas: 1,
    replicaLagTimeMaxMs: 30_000,
    offsets: { logStartOffset: 0, highWatermark: 0, durableEndOffset: 0, logEndOffset: 0 },
    epochs,
    nowMs: 0,
  })
  epochs.assign(leaderEpoch, 0)
  const followers = replicas.slice(1)
  const run = (): void => {
    const fetchOffset = leader.logEndOffset + batchRecords
    assert(leader.appendError(-1) === 'NONE', 'the ISR must be large enough')
    leader.appended(fetchOffset)
    leader.durable(fetchOffset)
    for (const replicaId of followers) {
      leader.followerFetched({
        replicaId,
        brokerEpoch: replicaId,
        currentLeaderEpoch: leaderEpoch,
        fetchOffset,
        lastFetchedEpoch: leaderEpoch,
        logStartOffset: 0,
        nowMs: 0,
      })
    }
    leader.takeEffects()
    assert(leader.commitResult(fetchOffset) === 'NONE', 'all replicas must have the batch')
  }
  return { name, run }
}
