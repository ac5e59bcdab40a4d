// A store with a full history and jobs for next week, under bursts, trickles and crashes of its
// leader. Checks the size of its log (JOB-26), what reclaiming writes (JOB-27), and that the
// topic's retention holds (JOB-28).

import { isDeepStrictEqual } from 'node:util'
import { seededRandom } from '@klamm/base'
import { ReclaimPolicy } from '../../../packages/broker/src/jobs/serving/core/reclaim-policy.ts'
import { Reclaimer } from '../../../packages/broker/src/jobs/serving/reclaimer.ts'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { demandReclaim } from '../../../packages/broker/src/jobs/state/meta.ts'
import { changesIn, isStateBatch } from '../../../packages/broker/src/jobs/table/state-batches.ts'
import { ReplicaLog } from '../../../packages/broker/src/log/replica-log.ts'
import { batchesOf } from '../checkers/log-reading.ts'
import { method, together, type Undo } from '../mutations/patching.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'
import { add, base64, StoreCluster } from './store-cluster.ts'
import { changesOf, StoredRows } from './stored-rows.ts'

const weekMs = 7 * 86_400_000
/** Two rounds of reclaiming, each with the delay of its deletion. */
const settleMs = 10_000
const slackBytes = 530_000
/** A rewrite may copy all that is live, the history too, if it frees this many times as much. */
const rewriteFactor = 8

/** Drives the store `q`, and counts what its leaders append. */
export class AgingStore implements Disposable {
  readonly site: StoreCluster
  readonly appended = { byReclaiming: 0, byJobs: 0 }
  /** The sum of the live sizes at the rewrites that `rewriteFactor` allows. */
  readonly rewritten = { bytes: 0 }
  dataBytes = 300
  readonly #undo: Undo
  #leader: StoreLeader | undefined
  #count = 0

  constructor(site: StoreCluster) {
    this.site = site
    const { appended, rewritten } = this
    const found = (leader: StoreLeader): void => {
      this.#leader = leader
    }
    const isLeading = (log: ReplicaLog): boolean =>
      this.#leader?.isLeading === true && this.#leader.partition.log === log
    let cause: keyof typeof appended = 'byJobs'
    let rewritableBytes = 0
    this.#undo = together(
      method(ReclaimPolicy.prototype, 'methodFor', original => {
        return function (usage, freeableBytes) {
          rewritableBytes = freeableBytes > rewriteFactor * usage.liveBytes ? usage.liveBytes : 0
          return original.call(this, usage, freeableBytes)
        }
      }),
      method(ReclaimPolicy.prototype, 'rewritten', original => {
        return function () {
          rewritten.bytes += rewritableBytes
          rewritableBytes = 0
          original.call(this)
        }
      }),
      method(StoreLeader.prototype, 'view', original => {
        return function <T>(this: StoreLeader, work: (store: StoreLeader['store']) => T) {
          if (this.isLeading) found(this)
          return original.call(this, work) as T
        }
      }),
      method(Reclaimer.prototype, 'run', original => {
        return function () {
          cause = 'byReclaiming'
          original.call(this)
          cause = 'byJobs'
        }
      }),
      method(ReplicaLog.prototype, 'append', original => {
        return function (batch, header) {
          if (isLeading(this)) appended[cause] += batch.length
          original.call(this, batch, header)
        }
      }),
    )
  }

  [Symbol.dispose](): void {
    this.#undo()
  }

  /** The leader that has served the last request. */
  get leader(): StoreLeader {
    return this.#leader as StoreLeader
  }

  get log(): ReplicaLog {
    return this.leader.partition.log
  }

  async liveBytes(): Promise<number> {
    return (await this.site.ask({ op: 'summary' })).bytes ?? 0
  }

  async configure(configs: Record<string, number>): Promise<void> {
    const { site } = this
    await site.settle(
      site.admin.alterConfigs({ resources: [{ type: 'topic', name: 'q', configs }] }),
    )
    await site.runFor(100)
  }

  async addDelayed(count: number): Promise<void> {
    await this.site.alter(this.#adds(count, { runAt: this.site.wallMs + weekMs }))
  }

  /** Adds jobs, and completes them. */
  async run(count: number): Promise<void> {
    await this.site.alter(this.#adds(count))
    const { jobs } = await this.site.claim('w', { capacity: count })
    const outcomes = jobs.map(({ claim }) => ({ claim, is: 'completed' }) as const)
    await this.site.claim('w', { outcomes })
  }

  /** Returns the offset below which the log must be deleted. */
  demandReclaim(): number {
    this.leader.change(store => demandReclaim(store, Number.POSITIVE_INFINITY))
    return this.leader.store.meta.reclaimBelow as number
  }

  /** Call when the store has been idle. `retainedBytes` are kept for consumers. */
  async checkSize(retainedBytes = 0): Promise<void> {
    const liveBytes = await this.liveBytes()
    const { sizeBytes } = this.log
    const { completed, cancelled } = this.leader.store.meta.counts
    const maxBytes = 3 * liveBytes + 1_024 * (completed + cancelled) + slackBytes
    demand('JOB-26', sizeBytes <= maxBytes + retainedBytes, () => {
      return `the store has ${liveBytes} bytes, but a log of ${sizeBytes}`
    })
  }

  /** Checks that a new replica would get the leader's table and the data of all jobs. */
  checkReplay(): void {
    const { partition, store } = this.leader
    const rows = new StoredRows()
    for (const { header, bytes } of batchesOf(partition, 0, this.log.logEndOffset)) {
      if (!isStateBatch(header)) continue
      for (const [key, value] of changesOf(Buffer.from(changesIn(bytes, header)).toString()))
        rows.apply(key, value)
    }
    const isSame = isDeepStrictEqual(rows.all, new Map(store.rows.under('')))
    demand('JOB-1', isSame, () => "a replay of the log differs from the leader's table")
    for (const [key, offset] of rows.references)
      demand('JOB-15', offset >= this.log.logStartOffset, () => `the data of ${key} is deleted`)
  }

  #adds(length: number, more = {}) {
    return Array.from({ length }, () => {
      const id = `job${this.#count++}`
      return add(id, { data: base64(id.padEnd(this.dataBytes, '.')), ...more })
    })
  }
}

export async function simulateAging(seed: number): Promise<NamesResult> {
  const group = { 'klamm.history.jobs': 600 }
  const site = await StoreCluster.start({ seed, brokers: 3, group })
  using store = new AgingStore(site)
  const failure = await age(store, seed).then(
    () => undefined,
    (error: Error) => error,
  )
  return { failure, traceHash: site.world.trace.hash, calls: 0 }
}

async function age(store: AgingStore, seed: number): Promise<void> {
  const { site, appended } = store
  const random = seededRandom(`aging ${seed}`)
  const retentionMs = random.pick([0, 0, 15_000, 100_000])
  await store.configure({ 'retention.ms': retentionMs })
  store.dataBytes = random.pick([100, 300, 2_000])
  await store.addDelayed(random.pick([0, 600]))
  const delayedBytes = await store.liveBytes()
  const rounds: { readonly atMs: number; readonly offset: number }[] = []
  const firstAfter = (ms: number): number =>
    rounds.find(({ atMs }) => atMs > site.wallMs - ms)?.offset ?? store.log.logEndOffset
  while (rounds.length < 20) {
    rounds.push({ atMs: site.wallMs, offset: store.log.logEndOffset })
    await store.run(300)
    for (let i = random.pick([0, 10]); i > 0; i--) await store.run(1)
    if (random.chance(0.15)) {
      await site.runFor(random.pick([0, 5, 20, 2_900, 3_010]))
      const { brokerId } = store.leader.partition
      site.cluster.crash(brokerId, random.pick(['process', 'power']))
      await site.counts()
      site.cluster.start(brokerId)
    }
    await site.runFor(settleMs)
    await site.counts()
    const { log } = store
    const retainedFrom = firstAfter(retentionMs)
    demand('JOB-28', log.logStartOffset <= retainedFrom, () => {
      return `offset ${retainedFrom} is deleted within the retention of ${retentionMs} ms`
    })
    const recentBytes = log.sizeBytes - log.bytesBefore(firstAfter(retentionMs + 3 * settleMs))
    await store.checkSize(retentionMs && recentBytes)
  }
  // Cleaning copies the delayed jobs once for each two live sizes of garbage, and no history.
  const laps = Math.ceil(appended.byJobs / (2 * (await store.liveBytes())))
  const allowedBytes = 1.25 * (laps * delayedBytes + store.rewritten.bytes) + 0.05 * appended.byJobs
  demand('JOB-27', appended.byReclaiming <= allowedBytes, () => {
    return `reclaiming has appended ${appended.byReclaiming} bytes for ${appended.byJobs} of jobs`
  })
  store.checkReplay()
}
