// Opens a data directory for reading while no broker is running. Corrupt parts are skipped and are
// described in `damages`.
//
// The batch index that the broker saved in the directory is not used. Instead, this module builds a
// temporary index from the segments, and verifies the index data in each segment as it reads.

import { type StorageEngine, StorageError, silentLogger } from '@klamm/base/env'
import type { PersistedState } from '@klamm/raft'
import { MetadataImage } from '../metadata/index.ts'
import { MetadataLoader } from '../quorum/metadata-loader.ts'
import { knownEndSequence } from '../storage/broker-stores.ts'
import { openLmdbReader } from '../storage/engine/lmdb-reader.ts'
import { temporaryEngine } from '../storage/engine/temporary-engine.ts'
import { damagesOfMetaStore, type Meta, readMetaStore } from '../storage/meta-store.ts'
import { raftEnvironment } from '../storage/raft/raft-state.ts'
import { openRaftStore } from '../storage/raft/raft-store.ts'
import { inspectStore, type LoadedStore } from '../storage/segments/load-store.ts'
import type { RecoveredLog } from '../storage/segments/recovery.ts'
import type { Segments } from '../storage/segments/segments.ts'

/** The log of one replica. `topic` is the topic's name, or its id if the name is unknown. */
export interface StoredReplica extends RecoveredLog {
  readonly topic: string
  readonly partition: number
}

/**
 * A placeholder. The recovery code takes a segment size, but uses it only to create segments, and
 * inspection creates none.
 */
const segmentBytes = 0

/** Each part is undefined if it cannot be read. */
interface Metadata {
  readonly meta: Meta | undefined
  readonly raft?: PersistedState | undefined
  readonly image?: MetadataImage | undefined
}

export class StoredData implements Metadata, AsyncDisposable {
  readonly segments: Segments
  /** The broker id, cluster id and other broker-wide values. */
  readonly meta: Meta | undefined
  readonly raft: PersistedState | undefined
  /** The result of all stored Raft entries, including those that may not be committed. */
  readonly image: MetadataImage | undefined
  /** Sorted by topic and partition. */
  readonly replicas: readonly StoredReplica[]
  /** Whether the newest writes are missing. */
  readonly hasLostTail: boolean
  /** Descriptions of corruption that is not specific to one log. */
  readonly damages: readonly string[]
  readonly #held: AsyncDisposableStack

  private constructor(
    held: AsyncDisposableStack,
    { segments, recovered }: LoadedStore,
    { meta, raft, image }: Metadata,
    damages: readonly string[],
  ) {
    this.meta = meta
    this.raft = raft
    this.image = image
    this.#held = held
    this.segments = segments
    this.hasLostTail = recovered.lostTail !== undefined
    const lost = recovered.damagedSegments.map(({ error }) => error.message)
    if (this.hasLostTail) {
      lost.push('the newest writes are missing: any partition may have lost its latest records')
    }
    this.damages = [...damages, ...lost]
    this.replicas = recovered.logs.map(log => withTopicAndPartition(log, image)).sort(byName)
  }

  /**
   * Rejects with a StorageError with code `inUse` if a broker is using the directory, or `foreign`
   * if the path is not a data directory.
   */
  static async open(path: string): Promise<StoredData> {
    const engine = openLmdbReader(path)
    if (engine.list().length > 0) return StoredData.read(engine)
    await engine.close()
    throw new StorageError('foreign', `${path} is not the data directory of a broker`)
  }

  /** Writes nothing to `engine`, and closes it on failure or disposal. */
  static async read(engine: StorageEngine): Promise<StoredData> {
    await using stack = new AsyncDisposableStack()
    stack.defer(() => engine.close())
    const damages = await damagesOfMetaStore(engine)
    const meta = await readUnlessCorrupt(() => readMetaStore(engine), damages)
    const metadata = await readUnlessCorrupt(() => metadataIn(engine, meta), damages)
    const minEndSequence = knownEndSequence(meta?.facts ?? new Map())
    let temporary: StorageEngine | undefined
    const scratch = (): StorageEngine => {
      temporary ??= temporaryEngine(stack)
      return temporary
    }
    const options = { log: silentLogger, segmentBytes, minEndSequence }
    const store = await inspectStore(engine, scratch, options)
    return new StoredData(stack.move(), store, metadata ?? { meta }, damages)
  }

  /** The name of the storage environment with the Raft state. */
  get raftName(): string {
    return raftEnvironment(this.meta?.facts ?? new Map())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#held.disposeAsync()
  }
}

/**
 * Returns the result of `read`. If the data is corrupt, adds a description to `damages` and returns
 * undefined.
 */
async function readUnlessCorrupt<T>(
  read: () => Promise<T>,
  damages: string[],
): Promise<T | undefined> {
  try {
    return await read()
  } catch (error) {
    if (!(error instanceof StorageError) || error.code === 'foreign') throw error
    damages.push(error.message)
    return undefined
  }
}

/** Rebuilds the cluster metadata from the Raft log. */
async function metadataIn(engine: StorageEngine, meta: Meta | undefined): Promise<Metadata> {
  const store = openRaftStore(engine, raftEnvironment(meta?.facts ?? new Map()))
  try {
    const state = store.load()
    const loader = new MetadataLoader({ publishers: [], onApplied: () => undefined })
    if (state === undefined) return { meta, image: MetadataImage.empty }
    if (state.snapshot.index > 0) loader.restore(state.snapshot)
    loader.apply(state.entries.filter(({ index }) => index > state.snapshot.index))
    return { meta, raft: state, image: loader.image }
  } finally {
    await store.close()
  }
}

/** Adds the topic name and partition index to `log`, whose id has the form `topicId-partition`. */
function withTopicAndPartition(
  log: RecoveredLog,
  metadata: MetadataImage | undefined,
): StoredReplica {
  const { id } = log.state
  const dash = id.lastIndexOf('-')
  const topicId = id.slice(0, dash)
  const topic = metadata?.topics.byId(topicId)?.name ?? topicId
  return { ...log, topic, partition: Number(id.slice(dash + 1)) }
}

function byName(a: StoredReplica, b: StoredReplica): number {
  if (a.topic !== b.topic) return a.topic < b.topic ? -1 : 1
  return a.partition - b.partition
}
