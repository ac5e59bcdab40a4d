// The snapshots of a test cluster: taking one, resetting to one, and starting a cluster from one.

import { ConfigError } from '@klamm/base/env'
import type { Cluster } from '@klamm/cluster/internal/cluster'
import type { SavedCluster } from '@klamm/cluster/internal/snapshots'
import type { ClusterSpec } from '@klamm/cluster/internal/spec'
import { startWithSnapshots } from '@klamm/cluster/internal/start-cluster'

/** The state of a test cluster at one instant. It never changes, and can be used many times. */
export interface ClusterSnapshot {
  /** The id of the cluster, which its copies have too. */
  readonly clusterId: string
}

/** @inline */
export interface SnapshotHelpers {
  /**
   * Saves all data and metadata, the set of brokers, and how far the clock was advanced. Rejects
   * with ConfigError if a group has members, a transaction is open, a job is active or a broker is
   * stopped, and unless the cluster is inline and in memory.
   */
  snapshot(): Promise<ClusterSnapshot>
  /**
   * Puts the cluster back to a snapshot, by default to how it started, on the same ports. Removes
   * all faults, and closes the producers, consumers, queues and admin clients of `client()`.
   * Rejects with ConfigError unless the cluster is inline and in memory.
   */
  reset(snapshot?: ClusterSnapshot): Promise<void>
}

interface Resettable {
  readonly cluster: Cluster
  /** The state of `uniqueName`. A snapshot may hold names that it has returned. */
  readonly names: { count: number }
  readonly helpers: SnapshotHelpers
  /** The brokers' current static configs. */
  configNow(): ReadonlyMap<string, string>
  /** Makes the present state the default of `reset`. */
  markSeeded(): void
}

interface Contents {
  readonly saved: SavedCluster
  readonly nameCount: number
  /** The options that a copy inherits, apart from those in `saved`. */
  readonly inherited: Pick<ClusterSpec, 'logLevel' | 'logger' | 'supervise'>
}

const contentsOf = new WeakMap<ClusterSnapshot, Contents>()

const optionsOfCopies: readonly string[] = ['logLevel', 'logger', 'metricsPort', 'supervise']

/** `defaults` completes the options of a cluster that does not start from a snapshot. */
export async function startResettable(
  given: ClusterSpec,
  defaults: ClusterSpec,
  from: ClusterSnapshot | undefined,
): Promise<Resettable> {
  const origin = from === undefined ? undefined : checked('from', from)
  const spec = origin === undefined ? { ...given, ...defaults } : specOfCopy(given, origin)
  const { cluster, snapshots } = await startWithSnapshots(spec, origin?.saved)
  const inherited = { logLevel: spec.logLevel, logger: spec.logger, supervise: spec.supervise }
  const names = { count: origin?.nameCount ?? 0 }
  let seeded: SavedCluster | undefined
  const helpers: SnapshotHelpers = {
    async snapshot() {
      const saved = await snapshots.save()
      const snapshot = Object.freeze({ clusterId: saved.members.record.clusterId })
      contentsOf.set(snapshot, { saved, nameCount: names.count, inherited })
      return snapshot
    },
    async reset(snapshot) {
      const contents = snapshot === undefined ? undefined : checked('the argument', snapshot)
      const saved = contents?.saved ?? seeded
      if (saved === undefined) throw new ConfigError(`a reset ${snapshots.obstacle}`)
      names.count = Math.max(names.count, contents?.nameCount ?? 0)
      await snapshots.load(saved)
    },
  }
  const markSeeded = (): void => {
    if (snapshots.obstacle === undefined) seeded = snapshots.copy()
  }
  return { cluster, names, helpers, markSeeded, configNow: () => snapshots.config }
}

function specOfCopy(given: ClusterSpec, { inherited }: Contents): ClusterSpec {
  const entries = Object.entries(given).filter(([, value]) => value !== undefined)
  const [other] = entries.find(([name]) => !optionsOfCopies.includes(name)) ?? []
  if (other === undefined) return { ...inherited, ...Object.fromEntries(entries), mode: 'inline' }
  throw new ConfigError(
    `${other} cannot be combined with from: a copy has the settings of its snapshot, and takes ` +
      `only topics, control, ${optionsOfCopies.join(', ')}`,
  )
}

function checked(name: string, snapshot: ClusterSnapshot): Contents {
  const contents = contentsOf.get(snapshot)
  if (contents !== undefined) return contents
  const got = snapshot instanceof Promise ? 'a promise' : `a value of type ${typeof snapshot}`
  throw new ConfigError(`${name} must be the result of await cluster.snapshot(), got ${got}`)
}
