// Changes the jobs of a job store: by id, by state, or the whole queue.

import { type JobOperation, type JobQueries, jobLimits, jobStates } from '@klamm/protocol/jobs'
import { eventPositionOf, parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import { invalid } from '../../errors.ts'
import { checkOneOf, formatValue } from '../../option-checks.ts'
import type { JobAdder } from '../adding/job-adder.ts'
import type { SelectedIds } from '../backend/dead-letters.ts'
import { whenPrepared } from '../backend/preparing.ts'
import {
  checkCall,
  checkJobOptions,
  checkLabel,
  checkNames,
  runOptionNames,
} from '../options/options.ts'
import { warnOfSeconds } from '../options/unit-warnings.ts'
import { randomId } from '../payloads/records.ts'
import { warnOf } from '../setup/declaring.ts'
import { redriveWarning } from '../setup/subscriptions.ts'
import { base64Of, rulesOf, runAtOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { DrainOptions, JobChanges } from '../types/lookup-types.ts'
import { isFinished } from './job-reader.ts'
import { changeLatest, locate } from './latest-job.ts'

type Bulk = Pick<JobOperation<'bulk'>, 'action' | 'state' | 'group'>

/** How long a retry waits for the partition of a dependent, which may be offline. */
const reportMs = 5_000

export class JobControl<Data> {
  readonly #store: Store<Data, unknown>
  readonly #adder: JobAdder<Data>
  /** Shared by concurrent retries, and kept once it has warned. */
  #orderCheck: Promise<void> | undefined

  constructor(store: Store<Data, unknown>, adder: JobAdder<Data>) {
    this.#store = store
    this.#adder = adder
  }

  async cancel(id: string, children?: true): Promise<'removed' | 'requested'> {
    const { operations } = this.#store
    const at = this.#adder.earlyIds.changing()
    const addedAt = this.#adder.earlyIds.timeOf(id)
    const cancel = (keeps: boolean) =>
      operations.everywhere({ op: 'cancel', id, children, at: keeps ? at : undefined })
    await this.#adder.sentUnlessFull(id)
    // Another job with a chosen id may be on its way, whatever the store has.
    const isChosen = this.#adder.ids.kindOf(id) === undefined
    const locating = isChosen ? locate(this.#store, id) : undefined
    let [location, states] = await Promise.all([locating, cancel(isChosen)])
    if (!isChosen && states.every(state => state === null)) {
      states = await cancel(true)
    }
    this.#adder.earlyIds.forget(id, addedAt)
    const latest = location?.unfinished && states[location.unfinished.partition]
    if (latest && !isFinished(latest)) states = [latest]
    return states.includes('delayed') || states.includes('blocked') ? 'removed' : 'requested'
  }

  async retry(id: string, from: string | undefined, force?: true): Promise<boolean> {
    const { context, leaders, operations } = this.#store
    if (parseSubscriptionQueue(context.name) && eventPositionOf(id)) await this.#warnOfOrder()
    let isRetried = false
    return await leaders.withCount(async count => {
      if (isRetried) return true
      const partition = count === 1 ? 0 : (await locate(this.#store, id))?.latest?.partition
      isRetried =
        partition !== undefined &&
        (await operations.run(partition, { op: 'retry', id, from, force }))
      if (isRetried) await this.retriesReported(partition as number)
      return isRetried
    })
  }

  promote(id: string): Promise<boolean> {
    return this.#change({ op: 'promote', id })
  }

  update(id: string, changes: JobChanges<Data>): Promise<boolean> {
    checkNames('update', changes, ['data', ...runOptionNames, 'delay', 'runAt'])
    checkJobOptions(changes)
    this.#adder.checkAllowed(changes)
    warnOfSeconds(this.#store.context, 'runAt', changes.runAt)
    const { format, context } = this.#store
    const nowMs = context.core.env.clock.wallMs()
    const data = changes.data === undefined ? undefined : format.data.encode(changes.data, id)
    const runAt = changes.delay === 0 ? nowMs : runAtOf(changes, nowMs)
    const rules = rulesOf(changes, data && context.version)
    return this.#change({ op: 'update', id, data: data && base64Of(data), rules, runAt })
  }

  async signal(id: string, name: string, value: unknown, repeats = false): Promise<boolean> {
    const { format, operations, context } = this.#store
    const { serde } = format.steps
    const timeoutMs = context.core.options.requestTimeoutMs
    if (serde?.preparesEncoding) await whenPrepared(context, serde.prepareEncoding, { timeoutMs })
    const { ids, earlyIds } = this.#adder
    const at = this.#adder.earlyIds.changing()
    const signal = {
      op: 'signal',
      id,
      name,
      value: base64Of((serde === undefined ? format.signals : format.steps).encode(value, id)),
      repeat: repeats ? randomId(context.core.env.random, 12) : undefined,
    } as const
    if (await this.#change(signal)) return true
    const isEarly = ids.kindOf(id) === 'early' || earlyIds.has(id)
    if (ids.kindOf(id) === 'stored' && !isEarly) return false
    const results = await operations.everywhere({ ...signal, at })
    return results.includes(true) || (isEarly && results.every(result => result === 'kept'))
  }

  async remove(id: string): Promise<boolean> {
    const store = this.#store
    const addedAt = this.#adder.earlyIds.replacing(id)
    await this.#adder.sentUnlessFull(id)
    const isRemoved = await changeLatest(store, { op: 'remove', id, addedAt })
    if (isRemoved) this.#adder.earlyIds.forget(id, addedAt)
    return isRemoved
  }

  async drain(options: DrainOptions): Promise<number> {
    checkCall('drain', options)
    const { states = ['waiting', 'delayed'], group } = options
    if (!Array.isArray(states)) throw invalid(`states must be an array, got ${formatValue(states)}`)
    // In the order in which jobs move, so that none escapes.
    const order = ['blocked', 'suspended', 'delayed', 'waiting', ...jobStates.filter(isFinished)]
    for (const state of states) checkOneOf('a state to drain', state ?? null, order)
    if (group !== undefined) checkLabel('group', group)
    await this.#adder.sentUnlessFull()
    let count = 0
    for (const state of order.filter(each => states.includes(each)) as Bulk['state'][]) {
      count += await this.#bulk({ action: 'remove', state, group })
    }
    return count
  }

  async setPaused(isPaused: boolean): Promise<void> {
    await this.#store.operations.everywhere({ op: 'pause', isPaused })
  }

  /** Redrives or removes dead letters, and resolves with their number. */
  async handleDead(op: 'retry' | 'remove', ids: SelectedIds): Promise<number> {
    if (op === 'retry' && parseSubscriptionQueue(this.#store.context.name))
      await this.#warnOfOrder()
    const count = await this.#handleDead(op, ids)
    if (op === 'retry' && count > 0) await this.#store.leaders.each(at => this.retriesReported(at))
    return count
  }

  /**
   * After this, the end of a sibling cannot start a dependent of a retried job. The retry has
   * happened, so a failure here is not the caller's.
   */
  async retriesReported(partition: number): Promise<void> {
    await this.#store.leaders.poll(partition, { op: 'retriesReported' }, reportMs).catch(() => {})
  }

  #warnOfOrder(): Promise<void> {
    const { context } = this.#store
    this.#orderCheck ??= redriveWarning(context.core, context.name).then(warning => {
      if (warning === undefined) this.#orderCheck = undefined
      else warnOf(context, warning)
    })
    return this.#orderCheck
  }

  async #handleDead(op: 'retry' | 'remove', ids: SelectedIds): Promise<number> {
    if (ids === undefined) return await this.#bulk({ action: op, state: 'dead' })
    const possible = [...ids].filter(id => id !== '' && id.length <= 4 * jobLimits.labelLength)
    const { leaders, operations } = this.#store
    const handled = possible.map(id => operations.everywhere({ op, id, only: 'dead' }))
    const counts = (await Promise.all(handled)).map(each => each.filter(Boolean).length)
    const missed = new Set(possible.filter((_, i) => counts[i] === 0))
    if (missed.size > 0)
      counts.push(...(await leaders.each(at => this.#searchDead(op, missed, at))))
    return counts.reduce((sum, count) => sum + count, 0)
  }

  /** An id names its latest job, so only the list has a dead letter whose id was used again. */
  async #searchDead(action: 'retry' | 'remove', ids: Set<string>, at: number): Promise<number> {
    const { leaders, operations } = this.#store
    const query = { op: 'list', state: 'dead', order: 'oldest', limit: jobLimits.items } as const
    let [total, cursor]: [number, string | undefined] = [0, undefined]
    do {
      const page: JobQueries['list'][1] = await leaders.query(at, { ...query, cursor })
      for (const { id, number } of page.items) {
        if (number === undefined || !ids.has(id)) continue
        const selection = { states: ['dead'], numbers: [number] } as const
        total += (await operations.run(at, { op: 'change', action, selection })).done
      }
      cursor = page.cursor
    } while (cursor !== undefined)
    return total
  }

  async #change(operation: JobOperation<'promote' | 'update' | 'signal'>): Promise<boolean> {
    await this.#adder.sentUnlessFull(operation.id)
    return operation.op === 'signal'
      ? (await this.#store.operations.everywhere(operation)).includes(true)
      : await changeLatest(this.#store, operation)
  }

  async #bulk(bulk: Bulk): Promise<number> {
    const { context, leaders, operations } = this.#store
    let total = 0
    let skipped: string | undefined
    await leaders.each(async partition => {
      let next: { until?: number; cursor?: string | undefined } = {}
      do {
        const { count, reason, ...rest } = await operations.run(partition, {
          op: 'bulk',
          ...bulk,
          ...next,
          explains: true,
        })
        total += count
        skipped ??= reason
        next = rest
      } while (next.cursor !== undefined)
    })
    if (skipped !== undefined) {
      context.core.env.log.warn('the redrive has skipped dead letters', {
        queue: context.name,
        reason: skipped,
      })
    }
    return total
  }
}
