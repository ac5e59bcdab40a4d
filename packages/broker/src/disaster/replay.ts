// Feeds the batches of the coordinators' topics into the state that a repair is decided on.

import { isControlBatch, isTransactionalBatch, readBatchHeader, readMarker } from '@klamm/protocol'
import { groupCodec } from '../coordinator/group/group-codec.ts'
import { decodeRanges, stateCodec } from '../coordinator/share/state-codec.ts'
import { transactionCodec } from '../coordinator/transaction/transaction-codec.ts'
import { offsetsTopic } from '../metadata/controller/topic-names.ts'
import { shareStateTopic, transactionsTopic } from '../metadata/index.ts'
import type { CoordinatorState } from './core/coordinator-state.ts'

type Replay = (into: CoordinatorState, batch: Uint8Array) => void

/** By topic. */
export const replayers: ReadonlyMap<string, Replay> = new Map([
  [offsetsTopic, replayGroups],
  [shareStateTopic, replayShares],
  [transactionsTopic, replayTransactions],
])

function replayGroups(into: CoordinatorState, batch: Uint8Array): void {
  const header = readBatchHeader(batch)
  const marker = isControlBatch(header) ? readMarker(batch, header) : undefined
  if (marker !== undefined) into.replayGroupMarker(header.producerId, marker.isCommit)
  const producerId = isTransactionalBatch(header) ? header.producerId : undefined
  for (const record of groupCodec.decodeBatch(batch)) into.replayGroup(record, producerId)
}

function replayShares(into: CoordinatorState, batch: Uint8Array): void {
  for (const record of stateCodec.decodeBatch(batch)) {
    if (record.kind !== 'partition') continue
    const { value: stored } = record
    const value = stored && {
      stored,
      state: {
        startOffset: stored.startOffset,
        ranges: decodeRanges(stored.startOffset, stored.ranges),
      },
    }
    into.replayShare({ ...record, value })
  }
}

function replayTransactions(into: CoordinatorState, batch: Uint8Array): void {
  for (const record of transactionCodec.decodeBatch(batch)) into.replayTransaction(record)
}
