// Repeats a run up to the instant of one of its points. There all disks are lost, and the cluster
// is restored from that point. The clients and checkers go on: they have seen exactly what the
// point must hold, so for them a restore is a power cut.
//
// BAK-5 a restored cluster continues the point's logs, transactions and jobs

import { uuidFrom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { RestorePoint, restore } from '@klamm/broker/restore'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import type { Scenario } from './scenario.ts'
import { type Change, objectsAfter, type Point } from './store-checker.ts'
import { WatchedBackup } from './watched-backup.ts'

const { signal } = new AbortController()

export interface Plan {
  readonly point: Point
  /** The changes of the store in the first run, up to the point's manifest. */
  readonly changes: readonly Change[]
  readonly continuesHistory: boolean
}

export class Disaster extends WatchedBackup {
  readonly #plan: Plan

  constructor(scenario: Scenario, plan: Plan) {
    super(scenario)
    this.#plan = plan
  }

  override get endsFaults(): boolean {
    return this.scheduler.eventCount >= this.#plan.point.to - 1
  }

  override async healed(cluster: SimCluster): Promise<void> {
    const { brokerIds, world } = cluster
    const { point, changes, continuesHistory } = this.#plan
    void super.healed(cluster)
    for (const id of brokerIds) cluster.replaceDisk(id)
    // The upload ended after the instant that the point holds.
    this.changes.splice(0, this.changes.length, ...changes)
    this.bucket.objects.clear()
    for (const [key, bytes] of objectsAfter(changes)) this.bucket.objects.set(key, bytes)

    const env = { ...world.node('restorer').start(), log: silentLogger }
    // The machines are taken at once, so that no pending restart finds one of them down.
    const brokers = brokerIds.map(brokerId => {
      const { storage } = cluster.node(brokerId).start()
      const directoryId = uuidFrom(env.random)
      return { brokerId, zone: `zone-${brokerId}`, directoryId, isVoter: true, storage }
    })
    const wanted = { history: point.history, name: point.name }
    const opened = await RestorePoint.open(this.bucket.view(env.clock), wanted, signal)
    const { image } = await restore(opened, env, { brokers, continuesHistory }, signal)
    this.restoredOffset = image.position.offset
    for (const id of brokerIds) {
      cluster.crash(id, 'power')
      cluster.start(id)
    }
  }
}
