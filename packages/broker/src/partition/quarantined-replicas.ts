// Quarantines replicas whose log is corrupt or may be incomplete. The broker neither opens nor
// writes such a log. The quarantine ends once the controller has recorded the data loss and the
// partition has a leader in a later epoch. Only then is a corrupt log deleted and fetched again
// from that leader. A corrupt log is therefore kept for as long as the partition has no leader.

import type { Logger } from '@klamm/base/env'
import { type LocalPartition, noLeader } from '../metadata/index.ts'
import type { SegmentStore } from '../storage/segments/segment-store.ts'
import { logIdOf, type ReplicaId } from './replica-id.ts'

export interface QuarantinedReplicasOptions {
  readonly store: SegmentStore
  readonly log: Logger
  /** Reports to the controller that these replicas lost data; resolves once that is recorded. */
  readonly report: (replicas: readonly ReplicaId[]) => Promise<void>
  /**
   * Called once the controller has recorded that these replicas lost data. The replicas may then be
   * opened as soon as their partitions have a leader.
   */
  readonly onReported: (replicas: readonly ReplicaId[]) => void
  readonly onFailure: (error: unknown) => void
}

interface QuarantinedReplica extends ReplicaId {
  /**
   * The partition's leader epoch when the data loss was found. The replica must wait for a later
   * epoch, because the controller may have chosen the leader and ISR without knowing of the loss.
   */
  readonly leaderEpoch: number
  isReported: boolean
}

const offlineMessage =
  'a partition is offline: its log on this broker is corrupt, and no complete replica is ' +
  'available. Start a broker that has a complete replica. If there is none, stop this broker, ' +
  'save the readable records with "klamm log dump --records", restart the broker, and run ' +
  '"klamm leader elect --unclean", which brings the partition online and deletes the corrupt log'

export class QuarantinedReplicas {
  readonly #options: QuarantinedReplicasOptions
  readonly #quarantined = new Map<string, QuarantinedReplica>()
  #unsent: QuarantinedReplica[] = []

  constructor(options: QuarantinedReplicasOptions) {
    this.#options = options
  }

  has(replica: ReplicaId): boolean {
    return this.#quarantined.has(logIdOf(replica))
  }

  /** Whether the controller has acknowledged the data loss of every quarantined replica. */
  get areReported(): boolean {
    for (const { isReported } of this.#quarantined.values()) if (!isReported) return false
    return true
  }

  /**
   * Quarantines a replica that has lost data. To notify the controller, call `report` once after
   * quarantining all such replicas that were found together.
   */
  quarantine(
    { topicId, topicName, partitionIndex }: Lost,
    leaderEpoch: number,
    error: Error,
  ): void {
    const held = { topicId, partitionIndex, leaderEpoch, isReported: false }
    this.#quarantined.set(logIdOf(held), held)
    this.#unsent.push(held)
    this.#options.log.error(
      'replica is corrupt or incomplete: offline until it is re-replicated from the leader',
      {
        topic: topicName,
        partition: partitionIndex,
        error,
      },
    )
  }

  report(): void {
    const { report, onReported, onFailure } = this.#options
    const replicas = this.#unsent
    if (replicas.length === 0) return
    this.#unsent = []
    report(replicas)
      .then(() => {
        for (const held of replicas) held.isReported = true
        onReported(replicas)
      })
      .catch(onFailure)
  }

  /** Whether the replica must stay quarantined. If not, releases it and deletes its corrupt log. */
  isStillQuarantined({ topicId, topicName, partitionIndex, partition }: LocalPartition): boolean {
    const { store, log, onFailure } = this.#options
    const id = logIdOf({ topicId, partitionIndex })
    const held = this.#quarantined.get(id)
    if (held === undefined) return false
    if (!held.isReported) return true
    const where = { topic: topicName, partition: partitionIndex }
    if (partition.leader === noLeader) {
      log.error(offlineMessage, where)
      return true
    }
    if (partition.leaderEpoch <= held.leaderEpoch) return true
    this.#quarantined.delete(id)
    if (store.corruptLogs.has(id)) store.deleteLog(id).catch(onFailure)
    log.info('re-replicating a lost replica from the leader', where)
    return false
  }

  /** Call when the replica is no longer assigned to this broker. */
  forget(replica: ReplicaId): void {
    this.#quarantined.delete(logIdOf(replica))
  }
}

type Lost = Pick<LocalPartition, 'topicId' | 'topicName' | 'partitionIndex'>
