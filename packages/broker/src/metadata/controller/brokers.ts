// Broker registration, unregistration and session expiry.

import { isFsync } from '../autopilot/stored.ts'
import type { BrokerImage } from '../image/cluster.ts'
import { silenceRecords } from '../image/silent-brokers.ts'
import { supportsLevel } from '../records/features.ts'
import { type MetadataRecord, noLeader, type RegisterBrokerRecord } from '../records/records.ts'
import {
  type BrokerTransitions,
  partitionChangesFor,
  renewedLeaderships,
} from './broker-transitions.ts'
import { diskLossRecords } from './data-loss.ts'
import { type ControllerState, noError, refused } from './state.ts'
import type { ItemResult, Outcome, RegisterBrokerReply, RegisterBrokerRequest } from './types.ts'

/**
 * Registers a broker that has started. `nextOffset`, the offset at which the records will be
 * appended, becomes the broker's epoch. The broker can be unfenced only after it has applied its
 * own registration.
 */
export function registerBroker(
  state: ControllerState,
  request: RegisterBrokerRequest,
  nextOffset: number,
  nowMs: number,
): Outcome<RegisterBrokerReply> {
  const existing = state.image.cluster.broker(request.brokerId)
  const problem =
    problemWithRequest(state, request) ?? problemWithExisting(state, request, existing, nowMs)
  if (problem !== undefined) return { records: [], reply: { ...problem, brokerEpoch: -1 } }
  const isAmendment = existing?.incarnationId === request.incarnationId
  const brokerEpoch = isAmendment ? existing.epoch : nextOffset
  const records: MetadataRecord[] = []
  const isResumed = existing !== undefined && !isAmendment && resumes(state, existing)
  if (isResumed) {
    for (const record of renewedLeaderships(state, existing.id)) records.push(record)
  } else if (existing !== undefined && !isAmendment) {
    const moves = transitionsOfRestart(request, existing)
    const losses = moves.emptied === undefined ? [] : diskLossRecords(state.image, moves.emptied)
    for (const record of [...partitionChangesFor(state, moves), ...losses]) records.push(record)
  }
  const features = provenFeatures(request, existing)
  const amended = isAmendment || isResumed ? existing : undefined
  records.push(registration({ ...request, features }, brokerEpoch, amended))
  return { records, reply: { ...noError, brokerEpoch } }
}

/**
 * Unregisters a broker. Its replicas are treated as empty, because a broker that later reuses the
 * id may have different data. To prevent accidental data loss, the request is rejected for an
 * active broker that is the only possible leader of a partition.
 */
export function unregisterBroker(state: ControllerState, brokerId: number): Outcome<ItemResult> {
  const broker = state.image.cluster.broker(brokerId)
  if (broker === undefined) {
    const reply = refused('BROKER_ID_NOT_REGISTERED', `Broker ${brokerId} is not registered.`)
    return { records: [], reply }
  }
  const moves = { leaving: new Set([brokerId]), lost: brokerId, emptied: brokerId }
  const changes = partitionChangesFor(state, moves)
  if (state.image.cluster.isActive(brokerId) && changes.some(({ leader }) => leader === noLeader)) {
    const message = `Broker ${brokerId} is running and is the only eligible leader of some partitions. Reassign them first.`
    return { records: [], reply: refused('INVALID_REQUEST', message) }
  }
  const forgotten = { kind: 'unregisterBroker', brokerId, brokerEpoch: broker.epoch } as const
  return {
    records: [...changes, ...diskLossRecords(state.image, brokerId), forgotten],
    reply: noError,
  }
}

/**
 * Returns the records that fence the brokers and elect new leaders for the partitions they lead.
 */
export function fencingRecords(
  state: ControllerState,
  brokers: readonly BrokerImage[],
  isSilent?: (brokerId: number) => boolean,
): MetadataRecord[] {
  const leaving = new Set(brokers.map(broker => broker.id))
  const records: MetadataRecord[] = partitionChangesFor(state, { leaving })
  for (const { id, epoch } of brokers) {
    records.push({
      kind: 'brokerChange',
      brokerId: id,
      brokerEpoch: epoch,
      fenced: true,
      inControlledShutdown: undefined,
    })
  }
  const silent = brokers
    .filter(({ id }) => isSilent?.(id))
    .map(({ id, epoch }) => [id, epoch] as const)
  return [...records, ...silenceRecords(state.image, silent)]
}

export function expireSessions(
  state: ControllerState,
  nowMs: number,
  isSilent?: (brokerId: number) => boolean,
): Outcome<readonly number[]> {
  const { cluster } = state.image
  const ids = state.heartbeats.expired(cluster, nowMs)
  const brokers = ids.flatMap(id => cluster.broker(id) ?? [])
  return {
    records: brokers.length === 0 ? [] : fencingRecords(state, brokers, isSilent),
    reply: ids,
  }
}

export function brokerEnded(
  state: ControllerState,
  brokerId: number,
  brokerEpoch: number,
): Outcome<boolean> {
  const { cluster } = state.image
  const broker = cluster.broker(brokerId)
  const isNews = broker?.epoch === brokerEpoch && cluster.isUnfenced(brokerId)
  return { records: isNews ? fencingRecords(state, [broker]) : [], reply: isNews }
}

function problemWithRequest(
  { image, options }: ControllerState,
  request: RegisterBrokerRequest,
): ItemResult | undefined {
  if (request.clusterId !== options.clusterId) {
    const message = `Cluster id must be ${options.clusterId}, got ${request.clusterId}.`
    return refused('INCONSISTENT_CLUSTER_ID', message)
  }
  if (request.brokerId < 0) {
    return refused('INVALID_REQUEST', `Broker id must not be negative, got ${request.brokerId}.`)
  }
  if (new Set(request.logDirs).size < request.logDirs.length) {
    return refused('INVALID_REGISTRATION', 'Log directory ids must be distinct.')
  }
  for (const other of image.cluster.brokers.values()) {
    if (other.id === request.brokerId) continue
    const shared = request.logDirs.find(dir => other.logDirs.includes(dir))
    if (shared === undefined) continue
    return refused('INVALID_REGISTRATION', `Directory ${shared} belongs to broker ${other.id}.`)
  }
  return problemWithFeatures(image.features, request)
}

/** The broker must support the level of every finalized feature. */
function problemWithFeatures(
  finalized: ReadonlyMap<string, number>,
  request: RegisterBrokerRequest,
): ItemResult | undefined {
  for (const [name, level] of finalized) {
    if (supportsLevel(request.features, name, level)) continue
    const message = `Feature ${name} is at level ${level}, which the broker does not support.`
    return refused('UNSUPPORTED_VERSION', message)
  }
  return undefined
}

/**
 * Rejects a registration if another process with the same broker id still has an active session.
 *
 * The exception is a new process that has the same log directories as the old one. A running broker
 * locks its directories, so the old process must have exited. A restarted broker therefore does not
 * have to wait for its old session to expire.
 */
function problemWithExisting(
  state: ControllerState,
  request: RegisterBrokerRequest,
  existing: BrokerImage | undefined,
  nowMs: number,
): ItemResult | undefined {
  if (existing === undefined || existing.incarnationId === request.incarnationId) return undefined
  if (existing.fenced || existing.inControlledShutdown) return undefined
  if (!state.heartbeats.isAlive(existing.id, existing.epoch, nowMs)) return undefined
  if (request.logDirs.length > 0 && haveSameDirs(request, existing)) return undefined
  const message = `Another broker with id ${existing.id} is registered and has an active session.`
  return refused('DUPLICATE_BROKER_REGISTRATION', message)
}

function haveSameDirs(request: RegisterBrokerRequest, existing: BrokerImage): boolean {
  return (
    request.logDirs.length === existing.logDirs.length &&
    request.logDirs.every(dir => existing.logDirs.includes(dir))
  )
}

/**
 * Whether the registration is that of an active broker in the snapshot from which the cluster has
 * started. Its successor has lost nothing, so it stays unfenced and in sync, and goes on leading.
 */
function resumes({ image, options }: ControllerState, existing: BrokerImage): boolean {
  const isInSnapshot = options.resumption?.incarnationIds.has(existing.incarnationId) === true
  return isInSnapshot && image.cluster.isActive(existing.id)
}

/**
 * Returns the partition changes for a broker that has restarted. The broker loses its leaderships,
 * and leaves every ISR until it has caught up.
 *
 * After a clean shutdown, a broker registers with its previous broker epoch. If that epoch is
 * missing or wrong, the controller assumes that the broker may have lost its newest records
 * (KIP-966).
 */
function transitionsOfRestart(
  request: RegisterBrokerRequest,
  existing: BrokerImage,
): BrokerTransitions {
  const { brokerId } = request
  const leaving = new Set([brokerId])
  const keepsDirs =
    request.logDirs.length === 0 || existing.logDirs.every(dir => request.logDirs.includes(dir))
  if (!keepsDirs) return { leaving, lost: brokerId, emptied: brokerId }
  const isClean = request.previousBrokerEpoch === existing.epoch
  return isClean ? { leaving } : { leaving, lost: brokerId }
}

/** Turning fsync on after a crash does not bring back what the crash has lost. */
function provenFeatures(request: RegisterBrokerRequest, existing: BrokerImage | undefined) {
  const { features, previousBrokerEpoch } = request
  if (existing === undefined || existing.features.some(isFsync)) return features
  return previousBrokerEpoch === existing.epoch ? features : features.filter(each => !isFsync(each))
}

function registration(
  request: RegisterBrokerRequest,
  brokerEpoch: number,
  amended: BrokerImage | undefined,
): RegisterBrokerRecord {
  return {
    kind: 'registerBroker',
    brokerId: request.brokerId,
    brokerEpoch,
    incarnationId: request.incarnationId,
    endpoints: request.endpoints,
    features: request.features,
    zone: request.zone,
    fenced: amended?.fenced ?? true,
    inControlledShutdown: amended?.inControlledShutdown ?? false,
    logDirs: request.logDirs,
  }
}
