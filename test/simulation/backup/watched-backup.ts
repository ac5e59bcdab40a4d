// Gives a run a backup, injects the faults of its store, and records what the checkers need.
//
// BAK-4 once the faults have healed, a point has all that is committed

import { present } from '@klamm/base'
import { SimObjectStore, type SimWorld } from '@klamm/sim'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'
import type { Extension } from '../workload/extension.ts'
import { applyHarm, Verifications } from './harms.ts'
import type { Scenario } from './scenario.ts'
import type { Change } from './store-checker.ts'
import { Timeline } from './timeline.ts'

export class WatchedBackup implements Extension {
  readonly timeline = new Timeline()
  /** Without the harms, so that the checkers see what the cluster has stored. */
  readonly changes: Change[] = []
  readonly harmed = new Set<string>()
  readonly #verifications = new Verifications()
  /** The events between which faults were injected. */
  readonly faultEvents = { from: 0, to: 0 }
  /** The event after which the load had ended. */
  lastEvent = 0
  restoredOffset = 0
  readonly #scenario: Scenario
  #setUp: { readonly world: SimWorld; readonly bucket: SimObjectStore } | undefined
  #lastMs: number | undefined

  constructor(scenario: Scenario) {
    this.#scenario = scenario
  }

  get bucket(): SimObjectStore {
    return present(this.#setUp, 'the run has begun').bucket
  }

  get scheduler(): SimWorld['scheduler'] {
    return present(this.#setUp, 'the run has begun').world.scheduler
  }

  get endsFaults(): boolean {
    return false
  }

  clusterOptions(world: SimWorld) {
    const bucket = new SimObjectStore(world.scheduler, world.random('objects'))
    const observer = world.node('observer')
    this.#setUp = { world, bucket }
    bucket.pageSize = 20
    bucket.onChange = ({ key, bytes }) => {
      this.changes.push({ key, bytes, event: world.scheduler.eventCount, wallMs: observer.wallMs })
    }
    return { objects: bucket, backup: this.#scenario.settings }
  }

  afterEvent(cluster: SimCluster): void {
    this.timeline.look(cluster)
    const { overwritten } = this.bucket
    demand('BAK-3', overwritten.size === 0, () => `${[...overwritten]} was overwritten`)
  }

  faultsBegan(): void {
    const { bucket, scheduler, faultEvents } = this
    faultEvents.from = scheduler.eventCount
    for (const harm of this.#scenario.harms) {
      scheduler.after(harm.atMs, () => {
        if (faultEvents.to === 0) for (const [key] of applyHarm(bucket, harm)) this.harmed.add(key)
      })
    }
    for (const { atMs, faults, unreachableFrom } of this.#scenario.storeFaults) {
      scheduler.after(atMs, () => {
        if (faultEvents.to > 0) return
        bucket.setFaults(faults)
        bucket.unreachableFrom.clear()
        for (const name of unreachableFrom) bucket.unreachableFrom.add(name)
      })
    }
  }

  async healed(_cluster: SimCluster): Promise<void> {
    this.faultEvents.to = this.scheduler.eventCount
    this.bucket.setFaults()
    this.bucket.unreachableFrom.clear()
  }

  /** Waits until every broker reports a point from after the first call. */
  unfinished(cluster: SimCluster): string | undefined {
    const { nowMs, eventCount } = this.scheduler
    this.#lastMs ??= nowMs
    this.lastEvent ||= eventCount
    if (nowMs < this.#lastMs + (this.#scenario.settings.intervalMs ?? 0))
      return 'no time has passed'
    for (const broker of cluster.running) {
      const status = broker.report().backup
      // A status is older than it says by the time that its message took.
      const isWhole = status?.pointMs !== undefined && status.incomplete === undefined
      if (isWhole && status.ageMs + 500 < nowMs - this.#lastMs) continue
      return `broker ${broker.brokerId} has the backup status ${JSON.stringify(status)}`
    }
    return this.harmed.size > 0 ? this.#verifications.unfinished(cluster) : undefined
  }
}
