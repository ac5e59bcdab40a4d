// What the autopilot keeps in the metadata, so that it outlives a controller and every broker can
// report it. The values are configs of a broker resource that no request can name.

import type { MetadataImage } from '../image/image.ts'
import type { ConfigRecord, FeatureRange } from '../records/records.ts'

export const autopilotResource = 'autopilot'

/**
 * Every broker lists this in its registration, because the autopilot of the previous release waits
 * while one does not. It is never finalized.
 */
export const autopilotFeature: FeatureRange = { name: 'klamm.autopilot', minLevel: 0, maxLevel: 1 }

/**
 * A broker lists this in its registration if it flushes records before it acknowledges them, so
 * that a crash costs it none. It is never finalized.
 */
export const fsyncFeature: FeatureRange = { name: 'klamm.fsync', minLevel: 0, maxLevel: 1 }

export function isFsync({ name }: { readonly name: string }): boolean {
  return name === fsyncFeature.name
}

export interface Roles {
  /** The brokers that are meant to store data, sorted. */
  readonly data: readonly number[]
  /** The other brokers that serve. */
  readonly standby: readonly number[]
  /** The brokers that serve, and have asked to leave for good. */
  readonly leaving: readonly number[]
  /** The brokers that have yet to receive a replica or a vote for the cluster to be redundant. */
  readonly needed: readonly number[]
  /** The brokers that do not serve, with the wall time at which a controller first noticed it. */
  readonly away: readonly { readonly brokerId: number; readonly sinceMs: number }[]
  /** How many brokers a new cluster waits for; 0 once they have come. */
  readonly awaited: number
  // Roles that release 0.3.0 has stored lack the fields below.
  /**
   * The brokers that have announced a stop or a departure, until they serve again. A stopping
   * broker learns from this whether the cluster goes on, and a new controller that they have not
   * crashed.
   */
  readonly stopping?: readonly number[]
  /** How many data brokers there should be; see expected-size.ts. */
  readonly expected?: number
  readonly arrivals?: Arrivals
  /** The new brokers that lack a replica without which the older brokers must not stop. */
  readonly copying?: readonly number[]
}

/** The brokers that the autopilot has seen serve. Any other that serves has just arrived. */
export interface Arrivals {
  /** Those that are no longer new. */
  readonly established: readonly number[]
  /** The new brokers, in the order of their arrival. */
  readonly recent: readonly number[]
  /**
   * Those of `recent` whose copies were complete long ago. They keep them, but do not wait for
   * any copy to become ready after a restart. Absent if there are none.
   */
  readonly settled?: readonly number[]
}

export interface Decision {
  /** What is done or not done, as a clause. `departure.ts` finds a broker's by its first words. */
  readonly action: string
  readonly reason: string
}

export interface StoredAutopilot {
  /** Present exactly while a controller runs the autopilot. */
  readonly roles?: Roles | undefined
  /** What the autopilot cannot do at present. */
  readonly blocked?: readonly Decision[] | undefined
  /** The latest decisions, oldest first, each with its wall time in ms. */
  readonly decisions?: readonly (Decision & { readonly atMs: number })[] | undefined
  /** The cluster-wide configs whose value the autopilot has set. Any other value is a user's. */
  readonly defaults?: Readonly<Record<string, string>> | undefined
}

/** Images share the values until they change, so each version is parsed once. */
const parsed = new WeakMap<object, StoredAutopilot>()

export function storedAutopilot({ configs }: MetadataImage): StoredAutopilot {
  const values = configs.of('broker', autopilotResource)
  return parsed.getOrInsertComputed(values, () =>
    Object.fromEntries([...values].map(([name, text]) => [name, JSON.parse(text)])),
  )
}

/** The records for those of `changes` that differ from what is stored. Undefined deletes. */
export function storedRecords(image: MetadataImage, changes: StoredAutopilot): ConfigRecord[] {
  const values = image.configs.of('broker', autopilotResource)
  return Object.entries(changes).flatMap(([name, changed]) => {
    const value = changed === undefined ? undefined : JSON.stringify(changed)
    return value === values.get(name) ? [] : configRecord('broker', autopilotResource, name, value)
  })
}

export function configRecord(
  resourceType: ConfigRecord['resourceType'],
  resourceName: string,
  name: string,
  value: string | undefined,
): ConfigRecord {
  return { kind: 'config', resourceType, resourceName, name, value }
}
