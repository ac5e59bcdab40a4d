// Opens this node's Raft state and determines the node's identity in the metadata quorum.
//
// If the state is missing or corrupt, the node has forgotten how it voted and which entries it
// acknowledged. Returning as the same voter would be unsafe (invariant RAFT-16). So the node starts
// empty under a new identity (KIP-853) and replicates the metadata. It votes again once it has been
// added as a voter. The corrupt state stays on disk until the next loss.

import { type Random, uuidFrom } from '@klamm/base'
import { type Logger, type StorageEngine, StorageError } from '@klamm/base/env'
import { bootstrapState, type PersistedState, type VoterId } from '@klamm/raft'
import type { MetaStore } from '../meta-store.ts'
import { openRaftStore, type RaftStore } from './raft-store.ts'

export interface RaftStateOptions {
  readonly storage: StorageEngine
  readonly meta: MetaStore
  readonly brokerId: number
  /** The directory id of this broker in the initial voter set. */
  readonly directoryId: string
  readonly voters: readonly VoterId[]
  readonly findsPeers?: boolean | undefined
  readonly random: Random
  readonly log: Logger
}

export interface RaftState {
  readonly id: VoterId
  readonly store: RaftStore
  readonly state: PersistedState
}

/** Keys in `MetaStore`: how often the Raft state was lost, and this replica's directory id. */
const lossCountKey = 'raftLossCount'
const replicaDirectoryIdKey = 'raftDirectoryId'

/**
 * Opens this node's Raft state. Rejects with StorageError `corrupt` if the state is lost and there
 * is no other voter to replicate it from.
 */
export async function openRaftState(options: RaftStateOptions): Promise<RaftState> {
  try {
    return await open(options)
  } catch (error) {
    if (!(error instanceof StorageError) || error.code !== 'corrupt') throw error
    return await rejoinWithNewIdentity(options, error)
  }
}

async function rejoinWithNewIdentity(
  options: RaftStateOptions,
  error: StorageError,
): Promise<RaftState> {
  const { storage, meta, log, random } = options
  throwIfOnlyVoter(options, error)
  log.error('Raft state is missing or corrupt: rejoining the metadata quorum with a new identity', {
    error,
  })
  // Give this node a new identity first. Then increase the loss count, which selects a new, empty
  // Raft store. A crash between the two writes is safe, because the new identity is not in the
  // voter set and cannot vote. In the opposite order, a crash would leave this node with its old
  // identity but no memory of its votes.
  await meta.set(replicaDirectoryIdKey, uuidFrom(random))
  const lost = raftEnvironment(meta)
  await meta.set(lossCountKey, lossesOf(meta) + 1)
  for (const name of storage.list()) {
    if (lossCountOf(name) !== undefined && name !== lost) await storage.drop(name, 'damaged')
  }
  return await open(options)
}

/**
 * The facts for a directory that has lost its meta store. They select a new Raft store, because the
 * identity under which the others were written is unknown.
 */
export function factsWithNewRaftStore(names: readonly string[]): Map<string, unknown> {
  return new Map([[lossCountKey, 1 + Math.max(0, ...names.map(name => lossCountOf(name) ?? 0))]])
}

/** Undefined if the name is not that of a Raft store. */
function lossCountOf(name: string): number | undefined {
  return /^raft(-\d+)?$/.test(name) ? Number(name.slice('raft-'.length)) : undefined
}

async function open(options: RaftStateOptions): Promise<RaftState> {
  const { storage, meta, brokerId } = options
  const losses = lossesOf(meta)
  const store = openRaftStore(storage, raftEnvironment(meta))
  try {
    const state = store.load() ?? (await formatStore(options, store, losses))
    // Remember that this Raft store has been initialized. If the store is ever found empty, the
    // flag shows that its contents were lost and that the store is not new. Do this on every open,
    // because the broker may have crashed between initializing the store and setting the flag.
    const isFormatted = formattedFlagKey(losses)
    if (meta.get(isFormatted) !== true) await meta.set(isFormatted, true)
    await store.reserve()
    return { id: { nodeId: brokerId, directoryId: raftDirectoryId(meta) }, store, state }
  } catch (error) {
    await store.close()
    throw error
  }
}

async function formatStore(
  options: RaftStateOptions,
  store: RaftStore,
  losses: number,
): Promise<PersistedState> {
  const { meta, voters, directoryId, brokerId, log } = options
  if (meta.get(formattedFlagKey(losses)) === true) {
    throw new StorageError('corrupt', 'the Raft state is missing')
  }
  const isReplaced = meta.directoryId !== directoryId
  if (isReplaced) {
    const error = new StorageError('corrupt', 'the data directory was wiped or replaced')
    throwIfOnlyVoter(options, error)
    const isVoter = voters.some(({ nodeId }) => nodeId === brokerId)
    const fields = { directoryId: meta.directoryId }
    // A broker that is not an initial voter may join the cluster at any time, so its new directory
    // does not indicate that data was lost.
    if (!isVoter) log.info('new data directory: replicating all data from other brokers', fields)
    else if (losses === 0)
      log.error('the data directory was empty: restoring all data from other brokers', fields)
  }
  const fresh = bootstrapState({ voters: isReplaced || losses > 0 ? [] : voters })
  await store.format(fresh)
  return fresh
}

/** The `MetaStore` key that records that the Raft state was formatted. */
function formattedFlagKey(losses: number): string {
  return losses === 0 ? 'raftFormatted' : `raftFormatted-${losses}`
}

/**
 * Returns the name of the LMDB database that holds the current Raft state. The name includes the
 * number of times that this node has lost its Raft state, so each loss leads to a new database.
 */
export function raftEnvironment(facts: Facts): string {
  const losses = lossesOf(facts)
  return losses === 0 ? 'raft' : `raft-${losses}`
}

/** The directory id under which this node takes part in Raft. */
export function raftDirectoryId(meta: MetaStore): string {
  const stored = meta.get(replicaDirectoryIdKey)
  return typeof stored === 'string' ? stored : meta.directoryId
}

interface Facts {
  get(name: string): unknown
}

function lossesOf(meta: Facts): number {
  const count = meta.get(lossCountKey)
  return typeof count === 'number' ? count : 0
}

function throwIfOnlyVoter(options: RaftStateOptions, cause: StorageError): void {
  const { voters, brokerId, findsPeers } = options
  if (findsPeers === true || voters.some(({ nodeId }) => nodeId !== brokerId)) return
  const message = `${cause.message}, and no other broker has a copy of the cluster metadata`
  throw new StorageError('corrupt', message, { cause })
}
