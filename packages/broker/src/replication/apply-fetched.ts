// Applies a fetch response to a follower's log. `PartitionFollower` decides what to do, such as
// append or truncate, and this module does it.

import { unreachable } from '@klamm/base'
import { readBatches } from '@klamm/protocol'
import type { FollowerAction, PartitionFollower } from '../partition/core/partition-follower.ts'
import type { Partition } from '../partition/partition.ts'

type Applicable = Exclude<FollowerAction, { readonly kind: 'retry' | 'fail' }>

/**
 * Performs `action`, such as an append or a truncation. `follower` is the state machine that chose
 * the action. Returns undefined if the action is already complete. Otherwise returns a promise that
 * resolves once the change is durable.
 *
 * If the replica changes its role in the meantime, the result is not reported to `follower`.
 */
export function applyFetched(
  partition: Partition,
  follower: PartitionFollower,
  action: Applicable,
  bytes: Uint8Array,
): Promise<void> | undefined {
  // Truncating the log, partly or fully, can change the offsets that consumers see.
  const onlyGrows = action.kind === 'append' && action.restartAt === undefined
  const keepsLog = onlyGrows || action.kind === 'idle' || action.kind === 'ignored'
  if (!keepsLog) partition.idleFetches.wakeConsumers()
  switch (action.kind) {
    case 'idle':
    case 'ignored': {
      const { logStartOffset } = partition.log
      partition.performFollower(follower)
      // The next fetch reports the log start offset, which must be durable by then.
      return partition.log.logStartOffset > logStartOffset
        ? partition.log.whenStartDurable()
        : undefined
    }
    case 'append':
      return append(partition, follower, action, bytes)
    case 'truncate': {
      const done = partition.log.truncate(action.toOffset)
      // Truncation is to a batch boundary, at or before the requested offset.
      const endOffset = partition.log.logEndOffset
      return done.then(() => {
        if (partition.follower !== follower) return
        follower.truncated(endOffset)
        partition.performFollower(follower)
      })
    }
    case 'restart':
      return partition.log.restart(action.logStartOffset).then(() => {
        if (partition.follower !== follower) return
        follower.restarted(action.logStartOffset)
        partition.performFollower(follower)
      })
    default:
      return unreachable(action)
  }
}

function append(
  partition: Partition,
  follower: PartitionFollower,
  { batchCount, restartAt }: Extract<Applicable, { readonly kind: 'append' }>,
  bytes: Uint8Array,
): Promise<void> {
  const { log } = partition
  const { logStartOffset } = log
  // A write failure needs no handling here: the store reports it, which stops the broker.
  if (restartAt !== undefined) log.restart(restartAt).catch(() => undefined)
  let at = 0
  for (const header of readBatches(bytes).slice(0, batchCount)) {
    const end = at + header.sizeInBytes
    log.append(bytes.subarray(at, end), header)
    at = end
  }
  // `log.restart` above set the log start offset to the first batch's base offset. The leader may
  // have deleted the first records of that batch. Advance the log start offset, so that those
  // records do not reappear.
  if (restartAt !== undefined) log.advanceStart(logStartOffset)
  const endOffset = log.logEndOffset
  follower.appended(endOffset)
  // By the time this promise resolves, `follower` already knows that the batches are flushed.
  return new Promise(resolve => {
    partition.whenDurable(endOffset, error => {
      resolve(error === 'NONE' ? log.whenStartDurable() : undefined)
    })
  })
}
