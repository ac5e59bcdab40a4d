// The active controller, which runs on the quorum leader and decides all metadata operations. The
// caller appends the resulting records to the Raft log and passes them to `replay` immediately,
// without waiting for the commit, so that the next decision builds on them.

import { assert, type Random } from '@klamm/base'
import { Autopilot, type AutopilotInput, type Plan } from '../autopilot/autopilot.ts'
import { storedAutopilot } from '../autopilot/stored.ts'
import { imageAfter } from '../image/delta.ts'
import type { LogPosition, MetadataImage } from '../image/image.ts'
import type { Acl } from '../records/acl.ts'
import type { MetadataRecord } from '../records/records.ts'
import { createAcls, deleteAcls } from './acls.ts'
import { alterPartition } from './alter-partition.ts'
import { AutoUpgrade } from './auto-upgrade.ts'
import { brokerEnded, expireSessions, registerBroker, unregisterBroker } from './brokers.ts'
import { alterClientQuotas } from './client-quotas.ts'
import { ClockReadings } from './clock-readings.ts'
import { alterConfigs, incrementalAlterConfigs } from './configs.ts'
import { createTopics } from './create-topics.ts'
import { type DeclarationChange, declareUsers } from './declared-users.ts'
import { Demoter, type Findings, type Times } from './demoter.ts'
import { balanceLeaders, electLeaders, recoverLeaderless } from './elect-leaders.ts'
import { updateFeatures } from './features.ts'
import { heartbeat } from './heartbeat.ts'
import { BrokerHeartbeats } from './heartbeats.ts'
import { lostReplicas } from './lost-replicas.ts'
import type { ControllerLimit, ControllerOptions, Predecessor } from './options.ts'
import { allocateProducerIds } from './producer-ids.ts'
import { alterPartitionReassignments } from './reassignment.ts'
import { alterScramCredentials } from './scram-credentials.ts'
import { admitAll, type ControllerState } from './state.ts'
import { createPartitions, deleteTopics } from './topics.ts'
import type {
  AclFilter,
  AllocateProducerIdsReply,
  AlteredResource,
  AlteredUser,
  AlterPartitionReply,
  AlterPartitionRequest,
  CreatedPartitions,
  CreatedTopic,
  CreatePartitionsRequest,
  CreateTopicsRequest,
  CredentialAlteration,
  DeletedAcls,
  DeletedTopic,
  ElectedPartition,
  ElectLeadersRequest,
  FeatureUpdate,
  HandOver,
  HeartbeatReply,
  HeartbeatRequest,
  ItemResult,
  LostReplicasReply,
  LostReplicasRequest,
  Outcome,
  QuotaAlteration,
  ReassignedPartition,
  Reassignment,
  RegisterBrokerReply,
  RegisterBrokerRequest,
  ResourceChange,
  ResourceReplacement,
  TopicReference,
} from './types.ts'
import { withClockRecords } from './wrong-clocks.ts'

/**
 * The active controller for one Raft term.
 *
 * The controller keeps its own `MetadataImage` of the cluster metadata. This image starts at the
 * term's first committed entry, and includes later changes even before they are committed. Only
 * `replay` updates the image. The other methods change only the heartbeat state.
 *
 * When the node resigns, it simply discards this object. No rollback is needed, because the node
 * keeps the committed metadata in a separate image.
 *
 * Invariant: a broker that has applied the log up to the image's `position` has an equal image.
 */
export class Controller {
  readonly #options: ControllerOptions
  readonly #heartbeats: BrokerHeartbeats
  readonly #memoryRefusals = new Set<ControllerLimit>()
  readonly #autopilot = new Autopilot()
  readonly #clocks = new ClockReadings()
  readonly #demoter = new Demoter()
  readonly #upgrade = new AutoUpgrade()
  #image: MetadataImage

  /**
   * A new controller does not know when each broker last sent a heartbeat. So every registered
   * broker gets a full session timeout, starting at `nowMs`. The exception is the broker that ran
   * the previous controller, because `predecessor` says when that broker was last heard from.
   */
  constructor(
    image: MetadataImage,
    options: ControllerOptions,
    nowMs: number,
    predecessor?: Predecessor,
  ) {
    this.#image = image
    this.#options = options
    this.#heartbeats = new BrokerHeartbeats(options.sessionTimeoutMs, nowMs)
    for (const { id, epoch, inControlledShutdown } of image.cluster.brokers.values()) {
      const isPredecessor = id === predecessor?.brokerId
      const sinceMs = isPredecessor ? sessionStartMs(predecessor, options, nowMs) : nowMs
      this.#heartbeats.touch(id, epoch, -1, sinceMs)
      // A broker in controlled shutdown may stop once all active brokers have applied the metadata
      // record that began the shutdown. A new controller does not know that record's offset, so it
      // stores the current offset, which is at least as high. Waiting for the brokers to reach the
      // end of the log instead might never finish, because the log keeps growing.
      if (inControlledShutdown) this.#heartbeats.shuttingDown(id, image.position.offset)
      this.#heartbeats.recordLeadershipLoss(id, image.position.offset)
    }
  }

  /** The metadata including all decisions, committed or not. */
  get image(): MetadataImage {
    return this.#image
  }

  /** Applies the records of a controller operation, which were appended at `position`. */
  replay(records: readonly MetadataRecord[], position: LogPosition): void {
    assert(position.offset > this.#image.position.offset, 'records must be replayed in order')
    const before = this.#image
    this.#image = imageAfter(before, records, position)
    for (const record of records) this.#trackBrokerOffsets(record, before, position.offset)
  }

  /**
   * Remembers the offsets of two kinds of metadata records, because the controller later waits for
   * brokers to apply them:
   * - A record that begins a broker's controlled shutdown. The broker may stop only after all
   *   active brokers have applied the record.
   * - A record that fences a broker or takes a leadership from it. The controller unfences that
   *   broker only after the broker has applied the record.
   */
  #trackBrokerOffsets(record: MetadataRecord, { topics }: MetadataImage, offset: number): void {
    if (record.kind === 'unregisterBroker') {
      this.#heartbeats.forget(record.brokerId)
      this.#clocks.forget(record.brokerId)
    } else if (record.kind === 'brokerChange') {
      const { brokerId, inControlledShutdown, fenced } = record
      if (inControlledShutdown === true) this.#heartbeats.shuttingDown(brokerId, offset)
      if (fenced === true) this.#heartbeats.recordLeadershipLoss(brokerId, offset)
    } else if (record.kind === 'partitionChange' && record.leader !== undefined) {
      const leader = topics.byId(record.topicId)?.partitions[record.partitionIndex]?.leader
      if (leader !== undefined && leader !== record.leader)
        this.#heartbeats.recordLeadershipLoss(leader, offset)
    }
  }

  createTopics(
    request: CreateTopicsRequest,
    random: Random,
    admit = admitAll,
  ): Outcome<readonly CreatedTopic[]> {
    return createTopics(this.#state(), request, random, admit)
  }

  deleteTopics(
    topics: readonly TopicReference[],
    admit = admitAll,
  ): Outcome<readonly DeletedTopic[]> {
    return deleteTopics(this.#state(), topics, admit)
  }

  createPartitions(
    request: CreatePartitionsRequest,
    random: Random,
    admit = admitAll,
  ): Outcome<readonly CreatedPartitions[]> {
    return createPartitions(this.#state(), request, random, admit)
  }

  incrementalAlterConfigs(
    resources: readonly ResourceChange[],
    validateOnly: boolean,
  ): Outcome<readonly AlteredResource[]> {
    return incrementalAlterConfigs(this.#state(), resources, validateOnly)
  }

  alterConfigs(
    resources: readonly ResourceReplacement[],
    validateOnly: boolean,
  ): Outcome<readonly AlteredResource[]> {
    return alterConfigs(this.#state(), resources, validateOnly)
  }

  alterClientQuotas(
    alterations: readonly QuotaAlteration[],
    validateOnly: boolean,
  ): Outcome<readonly ItemResult[]> {
    return alterClientQuotas(this.#state(), alterations, validateOnly)
  }

  createAcls(acls: readonly Acl[]): Outcome<readonly ItemResult[]> {
    return createAcls(this.#state(), acls)
  }

  deleteAcls(filters: readonly AclFilter[]): Outcome<readonly DeletedAcls[]> {
    return deleteAcls(this.#state(), filters)
  }

  /**
   * `newDecoyKey` is a random key from which fake salts for unknown users are derived. It is used
   * only if the cluster has no such key yet.
   */
  alterScramCredentials(
    alterations: readonly CredentialAlteration[],
    newDecoyKey: string,
    requester?: string,
  ): Outcome<readonly AlteredUser[]> {
    return alterScramCredentials(this.#state(), alterations, newDecoyKey, requester)
  }

  declareUsers(changes: readonly DeclarationChange[], newDecoyKey: string): Outcome<undefined> {
    return declareUsers(this.#state(), changes, newDecoyKey)
  }

  updateFeatures(updates: readonly FeatureUpdate[], validateOnly: boolean): Outcome<ItemResult> {
    return updateFeatures(this.#state(), updates, validateOnly)
  }

  alterPartition(request: AlterPartitionRequest): Outcome<AlterPartitionReply> {
    return alterPartition(this.#state(), request)
  }

  lostReplicas(request: LostReplicasRequest): Outcome<LostReplicasReply> {
    return lostReplicas(this.#state(), request)
  }

  /**
   * Registers a broker. `nextOffset` is the offset at which the resulting records will be appended,
   * and becomes the broker's epoch.
   */
  registerBroker(
    request: RegisterBrokerRequest,
    nextOffset: number,
    nowMs: number,
  ): Outcome<RegisterBrokerReply> {
    assert(nextOffset > this.#image.position.offset, 'broker epoch must exceed the metadata offset')
    const outcome = registerBroker(this.#state(), request, nextOffset, nowMs)
    const { error, brokerEpoch } = outcome.reply
    if (error === 'NONE') this.#heartbeats.touch(request.brokerId, brokerEpoch, -1, nowMs)
    return outcome
  }

  unregisterBroker(brokerId: number): Outcome<ItemResult> {
    return unregisterBroker(this.#state(), brokerId)
  }

  heartbeat(request: HeartbeatRequest, nowMs: number): Outcome<HeartbeatReply> {
    const { brokerId, brokerEpoch, currentMetadataOffset, cordonedLogDirs } = request
    if (this.#image.cluster.broker(brokerId)?.epoch === brokerEpoch) {
      this.#heartbeats.touch(brokerId, brokerEpoch, currentMetadataOffset, nowMs)
      this.#heartbeats.cordoned(brokerId, (cordonedLogDirs ?? []).length > 0, nowMs)
      this.#heartbeats.intends(brokerId, request.intent ?? 'stay', request.wantShutDown)
      this.#heartbeats.finishing(brokerId, request.isFinishing === true)
    }
    const state = this.#state()
    const wantShutDown = request.wantShutDown && !this.#demoter.delaysShutdown(state, request)
    const { records: own, reply } = heartbeat(state, { ...request, wantShutDown }, nowMs)
    const records = own.length > 0 ? own : this.#upgrade.records(state, nowMs)
    if (request.wallMs === undefined || reply.error !== 'NONE') return { records, reply }
    this.#clocks.note(brokerId, request.wallMs, nowMs)
    return { records: withClockRecords(state, this.#clocks, { brokerId, nowMs }, records), reply }
  }

  /** Demotes slow brokers, and lets recovered ones return. Call it several times a second. */
  demote(findings: Findings, times: Times): Outcome<undefined> {
    return { records: this.#demoter.records(this.#state(), findings, times), reply: undefined }
  }

  /** The autopilot's answer to the intent in the broker's latest heartbeat. */
  handOver(brokerId: number): HandOver {
    if (storedAutopilot(this.#image).roles === undefined) return 'none'
    return this.#heartbeats.handOver(brokerId)
  }

  /** Whether the broker has told this controller or an earlier one that it is about to stop. */
  isStopping(brokerId: number): boolean {
    return (
      this.#image.cluster.broker(brokerId)?.inControlledShutdown === true ||
      storedAutopilot(this.#image).roles?.stopping?.includes(brokerId) === true
    )
  }

  /** The autopilot's next steps. */
  pilot(input: AutopilotInput): Plan {
    return this.#autopilot.plan(this.#state(), input)
  }

  /** Increases when a broker's session changes in a way that `pilot` may act on. */
  get sessionsVersion(): number {
    return this.#heartbeats.version
  }

  /** When to call `expireSessions` next; undefined if no broker is unfenced. */
  nextDeadlineMs(): number | undefined {
    return this.#heartbeats.nextDeadlineMs(this.#image.cluster)
  }

  /** Fences brokers whose session has expired; replies with their ids. */
  expireSessions(
    nowMs: number,
    isSilent?: (brokerId: number) => boolean,
  ): Outcome<readonly number[]> {
    return expireSessions(this.#state(), nowMs, isSilent)
  }

  /**
   * Fences a broker whose process has exited. The reply is true if the broker was unfenced until
   * this call.
   */
  brokerEnded(brokerId: number, brokerEpoch: number): Outcome<boolean> {
    this.#heartbeats.ended(brokerId, brokerEpoch)
    return brokerEnded(this.#state(), brokerId, brokerEpoch)
  }

  electLeaders(request: ElectLeadersRequest): Outcome<readonly ElectedPartition[]> {
    return electLeaders(this.#state(), request)
  }

  /** Moves up to `limit` partitions back to their preferred leaders; replies with the count. */
  balanceLeaders(limit: number): Outcome<number> {
    return balanceLeaders(this.#state(), limit)
  }

  /** Runs unclean elections for leaderless partitions that allow them; replies with the count. */
  recoverLeaderless(limit: number): Outcome<number> {
    return recoverLeaderless(this.#state(), limit)
  }

  alterPartitionReassignments(
    reassignments: readonly Reassignment[],
    mayChangeReplicaCount = true,
  ): Outcome<readonly ReassignedPartition[]> {
    return alterPartitionReassignments(this.#state(), reassignments, mayChangeReplicaCount)
  }

  allocateProducerIds(brokerId: number, brokerEpoch: number): Outcome<AllocateProducerIdsReply> {
    return allocateProducerIds(this.#state(), brokerId, brokerEpoch)
  }

  /** The memory limits that have refused something since the last call. */
  takeMemoryRefusals(): readonly ControllerLimit[] {
    const limits = [...this.#memoryRefusals]
    this.#memoryRefusals.clear()
    return limits
  }

  #state(): ControllerState {
    return {
      image: this.#image,
      options: this.#options,
      heartbeats: this.#heartbeats,
      memoryRefusals: this.#memoryRefusals,
    }
  }
}

/**
 * Returns the time from which a new controller measures the session timeout of the broker that ran
 * the previous controller. This is normally the time of the last contact with that broker. If less
 * than a third of the timeout would remain, the result is a later time that leaves exactly a third.
 * If the broker's process has exited, the result is -Infinity, so the session expires immediately.
 */
function sessionStartMs(
  { lastContactMs }: Predecessor,
  { sessionTimeoutMs }: ControllerOptions,
  nowMs: number,
): number {
  if (lastContactMs === Number.NEGATIVE_INFINITY) return lastContactMs
  return Math.max(lastContactMs, nowMs - (sessionTimeoutMs / 3) * 2)
}
