// Handles BrokerHeartbeat (KIP-631), with which a broker renews its session and asks to be fenced,
// unfenced or shut down.

import type { BrokerImage } from '../image/cluster.ts'
import { supportsLevel } from '../records/features.ts'
import { type MetadataRecord, noLeader } from '../records/records.ts'
import { partitionChangesFor } from './broker-transitions.ts'
import { fencingRecords } from './brokers.ts'
import { cordonRecords } from './cordon.ts'
import type { ControllerState } from './state.ts'
import type { HeartbeatReply, HeartbeatRequest, Outcome } from './types.ts'

/** The broker's state after a heartbeat. */
type NextState = 'fenced' | 'unfenced' | 'controlledShutdown' | 'shutDown'

/**
 * Fails with STALE_BROKER_EPOCH unless the broker is registered with the request's epoch, and
 * supports the cluster's feature levels. Without those, its next registration ends it.
 */
export function heartbeat(
  state: ControllerState,
  request: HeartbeatRequest,
  nowMs: number,
): Outcome<HeartbeatReply> {
  const broker = state.image.cluster.broker(request.brokerId)
  if (broker === undefined || broker.epoch !== request.brokerEpoch || isOutdated(state, broker)) {
    const reply = {
      error: 'STALE_BROKER_EPOCH',
      isCaughtUp: false,
      isFenced: true,
      shouldShutDown: false,
    } as const
    return { records: [], reply }
  }
  const next = nextState(state, broker, request)
  return {
    records: recordsFor(state, broker, next, nowMs),
    reply: {
      error: 'NONE',
      isCaughtUp: isCaughtUp(state, broker, request),
      isFenced: next === 'fenced' || next === 'shutDown',
      shouldShutDown: next === 'shutDown',
    },
  }
}

function isOutdated({ image }: ControllerState, { fenced, features }: BrokerImage): boolean {
  return (
    fenced && [...image.features].some(([name, level]) => !supportsLevel(features, name, level))
  )
}

function nextState(
  state: ControllerState,
  broker: BrokerImage,
  request: HeartbeatRequest,
): NextState {
  if (broker.fenced) {
    if (request.wantShutDown) return 'shutDown'
    // A broker that has begun a controlled shutdown stays fenced until it restarts and registers
    // again.
    if (request.wantFence || broker.inControlledShutdown) return 'fenced'
    return isCaughtUp(state, broker, request) ? 'unfenced' : 'fenced'
  }
  if (broker.inControlledShutdown) return nextStateDuringShutdown(state, broker)
  if (request.wantFence) return request.wantShutDown ? 'shutDown' : 'fenced'
  if (!request.wantShutDown) return 'unfenced'
  return leads(state, broker.id) ? 'controlledShutdown' : 'shutDown'
}

/**
 * Shutdown waits until every active broker knows the new leaders. Until then the stopping broker
 * stays up to redirect clients; otherwise the clients would get connection errors.
 */
function nextStateDuringShutdown(state: ControllerState, broker: BrokerImage): NextState {
  if (leads(state, broker.id)) return 'controlledShutdown'
  const decidedAt = state.heartbeats.shutdownOffset(broker.id) ?? state.image.position.offset
  const isKnown = decidedAt <= state.heartbeats.lowestActiveOffset(state.image.cluster)
  return isKnown ? 'shutDown' : 'controlledShutdown'
}

function recordsFor(
  state: ControllerState,
  broker: BrokerImage,
  next: NextState,
  nowMs: number,
): readonly MetadataRecord[] {
  switch (next) {
    case 'fenced':
    case 'shutDown':
      return broker.fenced ? [] : fencingRecords(state, [broker])
    case 'unfenced':
      return broker.fenced
        ? unfencingRecords(state, broker)
        : cordonRecords(state, broker.id, nowMs)
    case 'controlledShutdown':
      return broker.inControlledShutdown ? [] : shutdownRecords(state, broker)
  }
}

/**
 * Returns the records that unfence the broker and, where possible, elect it as the leader of
 * partitions that have no leader.
 */
function unfencingRecords(state: ControllerState, broker: BrokerImage): MetadataRecord[] {
  const records: MetadataRecord[] = [change(broker, { fenced: false })]
  const moves = { leaving: new Set<number>(), joining: broker.id }
  for (const record of partitionChangesFor(state, moves)) records.push(record)
  return records
}

/**
 * The records that start a controlled shutdown. The records also remove the broker from every ISR;
 * otherwise partition leaders would wait for the broker's session to expire.
 */
function shutdownRecords(state: ControllerState, broker: BrokerImage): MetadataRecord[] {
  const records: MetadataRecord[] = [change(broker, { inControlledShutdown: true })]
  for (const record of partitionChangesFor(state, { leaving: new Set([broker.id]) })) {
    records.push(record)
  }
  return records
}

function change(
  { id, epoch }: BrokerImage,
  to: { readonly fenced?: boolean; readonly inControlledShutdown?: boolean },
): MetadataRecord {
  return {
    kind: 'brokerChange',
    brokerId: id,
    brokerEpoch: epoch,
    fenced: to.fenced,
    inControlledShutdown: to.inControlledShutdown,
  }
}

/**
 * Whether the broker has applied enough of the metadata log. A broker that is further behind could
 * act as the leader of a partition that it no longer leads. The broker must have applied:
 * - its own registration record, whose offset is the broker epoch
 * - the latest record that fenced the broker or took a leadership away from it
 */
function isCaughtUp(
  { heartbeats }: ControllerState,
  { id, epoch }: BrokerImage,
  { currentMetadataOffset }: HeartbeatRequest,
): boolean {
  return currentMetadataOffset >= Math.max(epoch, heartbeats.lossOffset(id))
}

function leads(state: ControllerState, brokerId: number): boolean {
  for (const { partitions } of state.image.topics.values()) {
    for (const { leader } of partitions) {
      if (leader === brokerId && leader !== noLeader) return true
    }
  }
  return false
}
