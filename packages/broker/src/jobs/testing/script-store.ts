// One partition of a job store for the rules' scripts. It calls the rules in the order in which
// `StoreLeader` does, but synchronously, and its log is an array.

import { Buffer } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { assert, present, seededRandom } from '@klamm/base'
import type { JobData } from '@klamm/protocol/jobs'
import { otherTopics } from '../forwarding/core/other-topics.ts'
import { raiseFirstJobs } from '../rules/effects.ts'
import { klammQueue } from '../rules/klamm-queue.ts'
import { leaseEndMs, storeUnheard, watchInstance } from '../rules/leases.ts'
import { dropWorker, loadClaims } from '../rules/outcomes.ts'
import { repairStep, startRepair } from '../rules/repair.ts'
import { recordTime, rulesChanged, upkeep } from '../rules/upkeep.ts'
import { schedulerTicks } from '../serving/store-rules.ts'
import { saveGroups } from '../state/groups.ts'
import type { Instances } from '../state/instances.ts'
import { type Job, listedJob } from '../state/job.ts'
import { kinds } from '../state/keys.ts'
import { firstMeta, readMeta, saveMeta } from '../state/meta.ts'
import type { Target } from '../state/outbox.ts'
import { payloadLogged } from '../state/payloads.ts'
import { saveStatistics } from '../state/statistics.ts'
import { newStore, type Store, type StoreRules } from '../state/store.ts'
import { numberAt } from '../table/core/key-parts.ts'
import { PageCache } from '../table/core/page-cache.ts'
import { PageTree } from '../table/core/page-tree.ts'
import { applyChanges, Rows } from '../table/core/rows.ts'
import { utf8 } from '../table/utf8.ts'
import { base64Of, textOf } from './script-text.ts'

/** What a store learns from its broker. */
export interface StoreHost {
  readonly clock: Pick<Store, 'nowMs' | 'monotonicMs' | 'jumpedMs' | 'pendingJumpMs'>
  readonly instances: Instances | undefined
  readonly silent: readonly number[]
  rulesOf(address: Target): StoreRules
}

const maxRounds = 1_000

export class ScriptStore {
  readonly address: Target
  store: Store
  readonly #host: StoreHost
  readonly #commits: Uint8Array[] = []
  readonly #data: JobData[] = []

  constructor(host: StoreHost, address: Target) {
    this.#host = host
    this.address = address
    this.store = this.#load()
    rulesChanged(this.store)
  }

  get jobs(): Job[] {
    return this.store.rows.under(kinds.job).map(([key]) => listedJob(this.store, numberAt(key)))
  }

  change<T>(work: (store: Store) => T): T {
    const store = Object.assign(this.store, this.#host.clock, { wantsTurn: false })
    upkeep(store)
    const result = work(store)
    upkeep(store)
    raiseFirstJobs(store)
    this.#commit()
    return result
  }

  /** Ends the expired leases, and does all due and background work. */
  settle(): void {
    const { store } = this
    const step = (): boolean => {
      for (const worker of store.workers.byId.values()) {
        watchInstance(store, worker)
        if (leaseEndMs(worker) <= store.monotonicMs) dropWorker(store, worker)
      }
      storeUnheard(store)
      return upkeep(store)
    }
    for (let round = 0; this.change(step) || store.wantsTurn; round++) {
      assert(round < maxRounds, 'the upkeep of a store must come to an end')
      store.hasTurn = store.wantsTurn
    }
    store.hasTurn = false
  }

  reconfigure(): void {
    this.store.rules = this.#host.rulesOf(this.address)
    rulesChanged(this.store)
  }

  /** A new leader starts from the commits. With `lostKeys` it lacks those rows, and repairs. */
  failOver(lostKeys: readonly string[]): void {
    this.#commits.push(...lostKeys.map(key => Buffer.from(`${key}\n\n`)))
    const store = this.#load()
    this.store = store
    if (lostKeys.length > 0) startRepair(store, 0)
    else loadClaims(store)
    rulesChanged(store)
    while (store.meta.repair !== undefined) {
      repairStep(store, store.meta.repair)
      this.#commit()
    }
  }

  load(name: string): void {
    const all = JSON.parse(readFileSync(new URL('./old-rows.json', import.meta.url), 'utf8'))
    const rows = Object.entries(present(all[name], 'old-rows.json must have the name'))
    this.#commits.push(Buffer.from(`${rows.flat().join('\n')}\n`))
    this.failOver([])
  }

  #load(): Store {
    const host = this.#host
    const read = (): never => {
      throw new Error('every page of a script must stay in memory')
    }
    const tree = new PageTree({ read, cache: new PageCache(2 ** 30), utf8 })
    for (const changes of this.#commits) applyChanges(tree, changes)
    const rows = new Rows(tree)
    const store = newStore({
      rows,
      meta: readMeta(rows) ?? firstMeta(0, 0),
      rules: host.rulesOf(this.address),
      address: this.address,
      random: seededRandom('script'),
      kind: klammQueue,
      otherTopics,
      ticksOf: schedulerTicks,
      instances: () => host.instances,
      demoted: () => host.instances?.demoted ?? [],
      silent: () => host.silent,
      textOf,
      base64Of,
      dataAt: offset => present(this.#data[offset], 'a row must refer to logged data'),
    })
    return Object.assign(store, host.clock)
  }

  #commit(): void {
    const { store } = this
    saveGroups(store)
    saveStatistics(store)
    if (store.rows.changedLength === 0) return
    store.newRecords.length = 0
    for (const [number, { data }] of store.unloggedPayloads) {
      payloadLogged(store, number, this.#data.push(data) - 1)
    }
    recordTime(store)
    saveMeta(store)
    this.#commits.push(Buffer.from(store.rows.takeChanges()))
  }
}
