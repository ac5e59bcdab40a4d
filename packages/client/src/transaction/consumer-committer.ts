// Allows a transaction to commit offsets only for partitions that the consumer still owns. Under
// the classic group protocol, the coordinator checks only the generation, not who owns the
// partition. A handler that is still running after its partition was revoked must therefore be
// prevented from committing with the consumer's newer generation.

import type { Consumer } from '../consumer/consumer.ts'
import { type Engine, notAssignedError } from '../consumer/engine.ts'
import type { TopicPartition } from '../consumer/group/assignors/partitions.ts'
import { invalid } from '../errors.ts'
import type { Committer } from './transaction-offsets.ts'

/** Throws KafkaError if the consumer may not commit offsets of these partitions. */
export function consumerCommitter<K, V>(
  consumer: Pick<Consumer, 'groupMetadata'>,
  { assignment, options }: Engine<K, V>,
  partitions: readonly TopicPartition[],
): Committer {
  const { groupId, autoCommit } = options
  if (groupId === undefined || autoCommit) {
    const why = 'an automatic commit could overwrite the offsets of a transaction'
    throw invalid(`sendOffsets needs a consumer with a groupId and autoCommit: false; ${why}`)
  }
  const owners = partitions.map(({ topic, partition }) => {
    const owned = assignment.get(topic, partition)
    // If a partition was revoked and then assigned again, the consumer delivers no messages from it
    // until the handler from the earlier assignment has finished. So if that old handler is still
    // running, this call must come from it, and the offsets that it wants to commit are outdated.
    if (owned !== undefined && !assignment.hasUnfinishedHandler(owned)) return owned
    throw notAssignedError({ topic, partition })
  })
  return {
    groupId,
    isLive: true,
    async member(wasRejected, signal) {
      const member = await consumer.groupMetadata({ signal })
      // Do not retry a rejected commit while the partition is being revoked: the revocation waits
      // for the running handler, so retrying would delay the group's rebalance.
      const lost = owners.find(({ state, fetch }) => {
        return state === 'removed' || (wasRejected && state === 'revoking') || fetch.isRecreated
      })
      if (lost !== undefined) throw notAssignedError(lost)
      return member
    },
  }
}
