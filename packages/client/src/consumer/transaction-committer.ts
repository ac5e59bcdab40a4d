// Allows a transaction to commit offsets only for partitions that the consumer still owns. Under
// the classic group protocol, the coordinator checks only the generation, not who owns the
// partition. A handler that is still running after its partition was revoked must therefore be
// prevented from committing with the consumer's newer generation.

import { invalid } from '../errors.ts'
import type { Committer } from './commit/group-member.ts'
import { type Engine, notAssignedError } from './engine.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'

/** Throws KafkaError if the consumer may not commit offsets of these partitions. */
export function consumerCommitter<K, V>(
  { assignment, options, committer, waiters, listener }: Engine<K, V>,
  partitions: readonly TopicPartition[],
): Committer {
  const { groupId, autoCommit } = options
  if (groupId === undefined || committer === undefined || autoCommit) {
    const why = 'an automatic commit could overwrite the offsets of a transaction'
    throw invalid(`sendOffsets needs a consumer with a groupId and autoCommit: false; ${why}`)
  }
  const owners = partitions.map(({ topic, partition }) => {
    const owned = assignment.get(topic, partition)
    // Reject offsets from a message handler that started before the partition was revoked and then
    // assigned again, because those offsets are outdated. While such an old handler is running, no
    // new handler starts for that partition. So the offsets must come from the old handler.
    if (owned !== undefined && !listener.awaitsEarlier(owned)) return owned
    throw notAssignedError({ topic, partition })
  })
  const current = () => committer.identity ?? committer.rejoiningIdentity
  let wasRejoining = false
  return {
    groupId,
    isLive: true,
    async member(wasRejected, signal) {
      let identity = current()
      for (; identity === undefined; identity = current()) {
        await waiters.until(() => current() !== undefined, signal)
      }
      // An attempt during a join is expected to fail if that join ends first.
      const hasFailed = wasRejected && !wasRejoining
      wasRejoining = committer.identity === undefined
      // Do not retry a rejected offset commit for a partition that is being revoked. The rebalance
      // cannot finish until the message handler returns, so retries would delay the whole group.
      const lost = owners.find(({ state, fetch }) => {
        return state === 'removed' || (hasFailed && state === 'revoking') || fetch.isRecreated
      })
      if (lost !== undefined) throw notAssignedError(lost)
      return { groupId, ...identity, groupInstanceId: committer.groupInstanceId }
    },
  }
}
