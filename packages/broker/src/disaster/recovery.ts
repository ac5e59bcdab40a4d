// Starts a new metadata quorum from the disk of one stopped broker
// (docs/internals/design/controller.md#loss-of-quorum). `plan` only reads. `apply` can be
// interrupted at any point: the broker then refuses to start until a new recovery has finished.

import { type Env, StorageError } from '@klamm/base/env'
import type { PersistedState } from '@klamm/raft'
import type { StoredData } from '../inspect/stored-data.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { replicaIdOf } from '../partition/replica-id.ts'
import { storedContactMs } from '../quorum/last-contact.ts'
import { encodeImage } from '../quorum/metadata-codec.ts'
import { lacksRecords } from '../quorum/peer-states.ts'
import { unfinishedRecoveryKey } from '../storage/broker-stores.ts'
import { type MetaStore, openMetaStore } from '../storage/meta-store.ts'
import { raftDirectoryId, raftEnvironment } from '../storage/raft/raft-state.ts'
import { openRaftStore, type RaftStore } from '../storage/raft/raft-store.ts'
import { openSegmentStore } from '../storage/segments/segment-store.ts'
import { appendRepairs } from './append-repairs.ts'
import type { Repair } from './core/coordinator-state.ts'
import {
  type BackupComparison,
  type ComparedPoint,
  comparedPoint,
  type Gap,
  gapOf,
  gapText,
} from './core/gap.ts'
import { hasAutopilot, newMetadata } from './core/new-metadata.ts'
import { isTiered } from './core/tiers.ts'
import { readDisk } from './read-disk.ts'
import { isUselessSurvivor, type LossReport, lossReport } from './report.ts'

export interface RecoveryReport extends LossReport, Gap {
  readonly clusterId: string
  readonly brokerId: number
  readonly wasVoter: boolean
  /** The other registered brokers and voters. */
  readonly otherBrokers: readonly number[]
  /** Whether the autopilot will restore the replicas. */
  readonly hasAutopilot: boolean
  /** The last entry of the metadata log. */
  readonly metadata: { readonly offset: number; readonly term: number }
  /** By the clock of the record's producer. Undefined if the disk has no record. */
  readonly newestRecordMs: number | undefined
  readonly wasStoppedCleanly: boolean
  /** Corruption that is not specific to one log. */
  readonly damages: readonly string[]
  readonly tieredTopics: readonly string[]
  /** Whether the tiers are those of the newest restore point, and not only of this disk. */
  readonly hasReadBackup: boolean
}

type RecoveryEnv = Pick<Env, 'storage' | 'clock' | 'random' | 'log'>

export class Recovery {
  readonly report: RecoveryReport
  /** The metadata of the new quorum. */
  readonly image: MetadataImage
  /** Set if an operator must not be offered this recovery; see `isUselessSurvivor`. */
  readonly isUseless: boolean
  readonly #repairs: readonly Repair[]
  /** Identifies the Raft state that the plan is based on. */
  readonly #basis: string

  private constructor(
    report: RecoveryReport,
    image: MetadataImage,
    repairs: readonly Repair[],
    basis: string,
    isUseless: boolean,
  ) {
    this.isUseless = isUseless
    this.report = report
    this.image = image
    this.#repairs = repairs
    this.#basis = basis
  }

  /**
   * `backedUp` is the metadata of the newest restore point, which may know later offloads.
   * `newest` is that point, or how it has compared before the broker stopped. Throws
   * StorageError `corrupt` if the directory has no readable metadata.
   */
  static plan(
    data: StoredData,
    backedUp?: MetadataImage,
    newest: ComparedPoint | BackupComparison = { state: 'unknown' },
  ): Recovery {
    const { meta, raft, image, damages } = data
    if (meta === undefined || image === undefined) {
      throw new StorageError('corrupt', `the cluster's metadata cannot be read: ${damages[0]}`)
    }
    if (raft === undefined || image.features.size === 0) {
      throw new StorageError('corrupt', "the broker has not received any of the cluster's metadata")
    }
    const contents = readDisk(data, meta, image)
    const repairs = contents.coordinators.repairs()
    const { clusterId, brokerId } = meta
    const last = raft.entries.findLast(entry => entry.kind === 'config')
    const { voters } =
      last && last.index > raft.snapshot.index ? last.configuration : raft.snapshot.configuration
    const members = new Set([...image.cluster.brokers.keys(), ...voters.map(each => each.nodeId)])
    const others = [...members].filter(id => id !== brokerId).sort((a, b) => a - b)
    const voterIds = voters.map(({ nodeId }) => nodeId)
    const endOffsetOf = (id: string): number => {
      const { topicId, partitionIndex } = replicaIdOf(id)
      const topic = image.topics.byId(topicId)
      return topic === undefined ? 0 : contents.survivor.endOffsetOf(topic, partitionIndex)
    }
    const backup = 'state' in newest ? newest : comparedPoint(newest, { image, endOffsetOf })
    const gap = gapOf(brokerId, voterIds, { lastContactMs: storedContactMs(meta.facts), backup })
    const next = newMetadata(
      contents.survivor,
      raft.hardState.term,
      backedUp,
      gapText(brokerId, gap),
    )
    const tiered = [...next.topics.values()].filter(topic => isTiered(next, topic))
    const report = {
      clusterId,
      brokerId,
      wasVoter: voterIds.includes(brokerId),
      otherBrokers: others,
      hasAutopilot: hasAutopilot(image),
      metadata: { offset: image.position.offset, term: image.position.epoch },
      newestRecordMs: contents.newestRecordMs,
      wasStoppedCleanly: meta.isCleanlyClosed,
      damages,
      tieredTopics: tiered.map(({ name }) => name).sort(),
      hasReadBackup: backedUp !== undefined,
      ...gap,
      ...lossReport(contents, repairs),
    }
    const isUseless = isUselessSurvivor(report, lacksRecords(image, brokerId), backup)
    return new Recovery(report, next, repairs, basisOf(raft), isUseless)
  }

  /**
   * Rewrites the directory. `fence` must durably cut it off from the old members; it is called
   * before anything else changes. Rejects with StorageError `inUse` if a broker has used the
   * directory since `plan`. The caller closes `env.storage`.
   */
  async apply(env: RecoveryEnv, fence: () => void): Promise<void> {
    const { storage, random } = env
    const { clusterId, brokerId } = this.report
    await using stack = new AsyncDisposableStack()
    const meta = await openMetaStore(storage, { clusterId, brokerId, random })
    stack.defer(() => meta.close(false))
    const raft = openRaftStore(storage, raftEnvironment(meta))
    stack.defer(() => raft.close())
    const state = raft.load()
    if (state === undefined || basisOf(state) !== this.#basis) {
      throw new StorageError('inUse', 'the data directory has changed since it was read; try again')
    }
    await meta.set(unfinishedRecoveryKey, true)
    fence()
    if (this.#repairs.length > 0) await this.#repairLogs(env)
    await this.#replaceRaftState(raft, meta)
    await meta.set(unfinishedRecoveryKey, false)
  }

  async #repairLogs({ storage, clock, log }: RecoveryEnv): Promise<void> {
    // A failed write also rejects the wait for it.
    const store = await openSegmentStore(storage, { log, onFailure: () => undefined })
    try {
      await appendRepairs(store, this.#repairs, this.image, clock)
    } finally {
      await store.close()
    }
  }

  /** One atomic write replaces the log with a snapshot in which this broker is the only voter. */
  #replaceRaftState(raft: RaftStore, meta: MetaStore): Promise<void> {
    const { offset: index, epoch: term } = this.image.position
    const voters = [{ nodeId: meta.brokerId, directoryId: raftDirectoryId(meta) }]
    return raft.write({
      hardState: { term, votedFor: undefined },
      truncateFrom: undefined,
      snapshot: { index, term, configuration: { voters }, data: encodeImage(this.image) },
      logStart: { index, term },
      entries: [],
    })
  }
}

function basisOf({ hardState, logStart, entries }: PersistedState): string {
  const { index, term } = entries.at(-1) ?? logStart
  return `${hardState.term} ${term} ${index}`
}
