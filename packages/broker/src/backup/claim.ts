// A cluster claims its prefix with one object, `klamm-backup.json`, before it stores anything else
// there. The claim says which cluster the prefix belongs to, and the format of its objects.

import { type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import { claimKey } from './core/names.ts'

export { claimKey }

/** Rises only if an earlier release would restore wrong data, not for objects that it ignores. */
const format = 1

export interface Claim {
  /** A restore keeps it, so all histories under the prefix have this id. */
  readonly clusterId: string
  /** Random. Brokers that read the same value use the same store. */
  readonly storeId: string
}

/** Undefined if no cluster has used the prefix. */
export async function readClaim(
  store: ObjectStore,
  signal: AbortSignal,
): Promise<Claim | undefined> {
  let bytes: Uint8Array
  try {
    bytes = await store.get(claimKey, undefined, signal)
  } catch (error) {
    if (error instanceof ObjectStoreError && error.code === 'missing') return undefined
    throw error
  }
  const { format: found, clusterId, storeId } = parsed(bytes)
  if (typeof found === 'number' && found > format) {
    const message = `${store.location} has backup format ${found}, which needs a newer Klamm`
    throw new ObjectStoreError('foreign', message)
  }
  if (found !== format || typeof clusterId !== 'string' || typeof storeId !== 'string') {
    throw new ObjectStoreError('corrupt', `${claimKey} in ${store.location} is corrupt`)
  }
  return { clusterId, storeId }
}

/** Claims an unused prefix. Resolves with the claim that the store then has, if it is ours. */
export async function ensureClaim(
  store: ObjectStore,
  wanted: Claim,
  signal: AbortSignal,
): Promise<Claim> {
  let claim = await readClaim(store, signal)
  if (claim === undefined) {
    const text = `${JSON.stringify({ format, ...wanted })}\n`
    await store.putIfAbsent(claimKey, new TextEncoder().encode(text), signal)
    // Another cluster may have been first.
    claim = await readClaim(store, signal)
  }
  if (claim === undefined) {
    throw new ObjectStoreError('missing', `${store.location} has not kept ${claimKey}`)
  }
  if (claim.clusterId !== wanted.clusterId) throw foreignPrefix(store, claim)
  return claim
}

export function foreignPrefix(
  { location }: ObjectStore,
  { clusterId }: Pick<Claim, 'clusterId'>,
): ObjectStoreError {
  const remedy =
    'use another prefix, or restore that cluster with "klamm restore" or backup.restoreIfEmpty'
  return new ObjectStoreError(
    'foreign',
    `${location} holds the backup of another cluster (${clusterId}): ${remedy}`,
  )
}

function parsed(bytes: Uint8Array): Record<string, unknown> {
  try {
    return { ...JSON.parse(new TextDecoder().decode(bytes)) }
  } catch {
    return {}
  }
}
