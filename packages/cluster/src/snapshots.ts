// Saves an inline cluster that is in memory, and replaces a cluster with a saved one
// (docs/internals/design/testing.md#snapshots-and-resets).

import { ConfigError, TimeoutError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Cluster } from './cluster.ts'
import type { SavedMemory } from './launch/inline-memory.ts'
import type { Launcher } from './launch/launcher.ts'
import type { Members, SavedMembers } from './members.ts'
import type { CheckedSpec } from './spec.ts'

/** Immutable. */
export interface SavedCluster {
  /** Identifies the cluster that was saved. No other may use its ports. */
  readonly origin: symbol
  readonly members: SavedMembers
  readonly memory: SavedMemory
  readonly clockOffsetMs: number
}

/**
 * Waiting for the brokers usually takes a few turns of the event loop. After `turns`, it goes on
 * with pauses.
 */
const polling = { turns: 100, pauseMs: 2, limitMs: 30_000 }

/** The most groups, transactions and queues that an error names. */
const maxNamed = 10

type Storage = Partial<Record<'mode' | 'dataDirectory' | 'backup', unknown>>

/** Why a cluster with this spec has no snapshots; undefined if it has. */
export function obstacleToSnapshots({ mode, dataDirectory, backup }: Storage): string | undefined {
  if (mode !== 'inline') return `needs mode 'inline', got '${String(mode)}'`
  if (dataDirectory !== undefined) return 'needs a cluster in memory: remove dataDirectory'
  return backup === undefined ? undefined : 'would leave the backup behind: remove backup'
}

export class Snapshots {
  readonly #cluster: Cluster
  readonly #members: Members
  readonly #launcher: Launcher
  readonly #spec: CheckedSpec
  readonly #origin = Symbol('cluster')
  /** Settles after the last operation that was asked for. Never rejects. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(cluster: Cluster, members: Members, launcher: Launcher) {
    this.#cluster = cluster
    this.#members = members
    this.#launcher = launcher
    this.#spec = members.save().spec
  }

  /** The brokers' static configs, which a snapshot replaces when it is loaded. */
  get config(): ReadonlyMap<string, string> {
    return this.#members.save().spec.config
  }

  get obstacle(): string | undefined {
    return obstacleToSnapshots(this.#spec)
  }

  /** Saves the cluster as it is, for when no client can be using it. */
  copy(): SavedCluster {
    const { memory, clock } = this.#inline('a snapshot')
    return {
      origin: this.#origin,
      members: this.#members.save(),
      memory: memory.save(this.#cluster.brokerIds),
      clockOffsetMs: clock.wallOffsetMs,
    }
  }

  /** Rejects with ConfigError if the cluster has state that belongs to a running client. */
  save(): Promise<SavedCluster> {
    return this.#inTurn(async () => {
      const { memory } = this.#inline('a snapshot')
      return await this.#whenServing('take a snapshot', () => {
        const brokers = memory.brokers(this.#cluster.brokerIds)
        const live = [...new Set(brokers.flatMap(({ activity }) => activity.liveState()))].sort()
        if (live.length === 0) return this.copy()
        const rest = live.length > maxNamed ? [`${live.length - maxNamed} more`] : []
        throw new ConfigError(
          `cannot take a snapshot: ${[...live.slice(0, maxNamed), ...rest].join('; ')}. A copy ` +
            'would wait for these clients: close consumers and workers, and end transactions first',
        )
      })
    })
  }

  /** Resolves when the brokers serve every partition, group and queue. */
  load(saved: SavedCluster): Promise<void> {
    return this.#inTurn(async () => {
      const { memory, clock } = this.#inline('a reset')
      await this.#cluster.replaceBrokers(() => {
        this.#members.load({ ...saved.members, spec: this.#specOf(saved) })
        memory.load(saved.memory)
        clock.setWallOffset(saved.clockOffsetMs)
      })
      await this.#whenServing('start from the snapshot', () => {})
      await this.#cluster.ready()
    })
  }

  #specOf({ origin, members: { spec } }: SavedCluster): CheckedSpec {
    if (origin === this.#origin) return spec
    const listeners = spec.listeners.map(plan => ({ ...plan, port: 0, advertised: undefined }))
    const schemaRegistry = spec.schemaRegistry && { ...spec.schemaRegistry, port: 0 }
    return { ...spec, listeners, schemaRegistry, logLevel: this.#spec.logLevel }
  }

  /** Calls `run` at an instant at which no broker has a reason to delay a client. */
  async #whenServing<T>(action: string, run: () => T): Promise<T> {
    const endMs = nodeClock.monotonicMs() + polling.limitMs
    for (let turn = 0; ; turn++) {
      const delay = this.#delay(action)
      if (delay === undefined) return run()
      if (nodeClock.monotonicMs() > endMs) {
        throw new TimeoutError(`cannot ${action}: after ${polling.limitMs} ms, ${delay}`)
      }
      await nodeClock.sleep(turn < polling.turns ? 0 : polling.pauseMs)
    }
  }

  #delay(action: string): string | undefined {
    const { brokerIds, brokers: running } = this.#cluster
    const stopped = brokerIds.filter(id => !running.some(({ brokerId }) => brokerId === id))
    if (stopped.length > 0) {
      const advice = running.length > 0 ? 'call heal() first' : 'the cluster may have been closed'
      throw new ConfigError(`cannot ${action}: broker ${stopped[0]} is not running; ${advice}`)
    }
    const brokers = this.#inline(action).memory.brokers(brokerIds)
    // A broker epoch is the offset of a registration, which has the broker's address.
    const offset = Math.max(...brokers.map(({ partitions }) => partitions.brokerEpoch))
    for (const { brokerId, activity } of brokers) {
      const delay = activity.delay(offset)
      if (delay !== undefined) return `broker ${brokerId} ${delay}`
    }
    return undefined
  }

  #inTurn<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#last.then(operation)
    this.#last = result.then(
      () => {},
      () => {},
    )
    return result
  }

  #inline(what: string): Required<Pick<Launcher, 'memory' | 'clock'>> {
    const { memory, clock } = this.#launcher
    if (this.obstacle === undefined && memory && clock) return { memory, clock }
    throw new ConfigError(`${what} ${this.obstacle}`)
  }
}
