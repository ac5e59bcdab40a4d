// Calls the application's rebalance hooks. For each assignment of a partition, the order is
// `onPartitionsAssigned`, its handlers, and then a completed `onPartitionsRevoked` or else
// `onPartitionsLost`. The partition's next assignment waits for all of these.
// See docs/internals/design/coordinators.md#rebalance-hooks.

import { Deadline } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { finishesBefore } from '../network/with-timeout.ts'
import { formatValue } from '../option-checks.ts'
import { maxTimerMs, outageWaitMs } from './delivery/retry-policy.ts'
import { partitionsOf, partitionsText, toTopicPartitions } from './group/assignors/partitions.ts'
import type { OwnedPartition } from './owned-partition.ts'
import type { RebalanceHooks } from './rebalance-hooks.ts'

type Owned<K, V> = readonly OwnedPartition<K, V>[]

interface Dependencies<K, V> {
  readonly core: ClientCore
  readonly hooks: RebalanceHooks
  readonly timeoutMs: number
  readonly retryForMs: number
  readonly start: (partitions: Owned<K, V>) => void
  readonly commit: (partitions: Owned<K, V>) => Promise<void>
  /** `isHarmless`: it is enough that the hook's partitions are lost, which happens anyway. */
  readonly onFailed: (error: KafkaError, hook: keyof RebalanceHooks, isHarmless?: boolean) => void
}

/** A running hook. */
interface Call<K, V> {
  readonly name: keyof RebalanceHooks
  readonly partitions: Owned<K, V>
  readonly abort: AbortController
  readonly ended: PromiseWithResolvers<void>
  /** What it threw last, if it is being retried. */
  thrown?: unknown
}

/** A commit that fails with one of these shows that the partition was lost. The hook is sound. */
const fencingErrors: ReadonlySet<string> = new Set(['ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'])

export class HookRunner<K, V> {
  readonly #deps: Dependencies<K, V>
  /** The partitions of which the application may have state. */
  readonly #open = new Set<OwnedPartition<K, V>>()
  readonly #calls = new Map<OwnedPartition<K, V>, Call<K, V>>()
  /** By `topic-partition`: resolves when `onPartitionsLost` has ended. */
  readonly #losses = new Map<string, Promise<void>>()
  /** The last `onPartitionsRevoked`, which may still run after its timeout. */
  readonly #flushes = new WeakMap<OwnedPartition<K, V>, Promise<void>>()
  readonly #closing = new AbortController()

  constructor(deps: Dependencies<K, V>) {
    this.#deps = deps
  }

  /** Whether a handler or hook of an earlier assignment of the partition may still be running. */
  awaitsEarlier(partition: OwnedPartition<K, V>): boolean {
    return partition.fetch.isHeld && !this.#open.has(partition)
  }

  assigned(partitions: Owned<K, V>): void {
    // A partition that has to wait for its earlier assignment must not delay the others.
    const groups = Map.groupBy(partitions, each =>
      each.isBusy ? each.whenIdle() : this.#losses.get(each.key),
    )
    for (const group of groups.values()) {
      const earlier = group.flatMap(each => [each.whenIdle(), this.#losses.get(each.key)])
      void Promise.all(earlier).then(() => {
        const active = group.filter(({ state }) => state === 'active')
        for (const partition of active) this.#open.add(partition)
        return this.#call('onPartitionsAssigned', active, loaded => this.#deps.start(loaded))
      })
    }
  }

  /** For partitions whose delivery has stopped: resolves when `onPartitionsAssigned` has ended. */
  async whenStarted(partitions: Owned<K, V>): Promise<void> {
    this.#abortNeedless(partitions)
    const calls = this.#callsOf(partitions).filter(({ name }) => name === 'onPartitionsAssigned')
    await Promise.all(calls.map(({ ended }) => ended.promise))
  }

  /** Resolves with the partitions that could not be flushed before `deadline`. */
  async revoke(partitions: Owned<K, V>, deadline: AbortSignal): Promise<Owned<K, V>> {
    const ready = partitions.filter(each => {
      const isIdle = !each.isBusy && !each.fetch.isHeld && !this.#calls.has(each)
      return isIdle && this.#open.has(each) && !deadline.aborted
    })
    void this.#call('onPartitionsRevoked', ready, () => {
      for (const partition of ready) {
        partition.needsFlush = false
        this.#open.delete(partition)
      }
    })
    // A rebalance and `close` can overlap, and each has to wait for the call of the other.
    const calls = (): Call<K, V>[] =>
      this.#callsOf(partitions).filter(({ name }) => name === 'onPartitionsRevoked')
    await finishesBefore(Promise.all(calls().map(({ ended }) => ended.promise)), deadline)
    for (const call of calls()) this.#timeOut(call)
    return partitions.filter(each => this.#open.has(each))
  }

  lost(partitions: Owned<K, V>): void {
    this.#abortNeedless(partitions)
    const open = partitions.filter(each => this.#open.delete(each))
    const groups = Map.groupBy(open, each => (each.isBusy ? each : this.#calls.get(each)))
    for (const group of groups.values()) {
      const loss = this.#lose(group).then(() => {
        for (const { key } of group) this.#losses.delete(key)
      })
      for (const { key } of group) this.#losses.set(key, loss)
    }
  }

  /** Reports the remaining losses without waiting for handlers. Leaves no timer behind. */
  async close(deadline: AbortSignal): Promise<void> {
    this.#closing.abort()
    for (const call of new Set(this.#calls.values())) {
      if (call.name !== 'onPartitionsLost') this.#end(call)
    }
    await finishesBefore(Promise.all(this.#losses.values()), deadline)
  }

  async #lose(partitions: Owned<K, V>): Promise<void> {
    const { core, timeoutMs } = this.#deps
    // A handler or hook that is still running could otherwise bring the discarded state back.
    await Promise.all(this.#callsOf(partitions).map(({ ended }) => ended.promise))
    if (partitions.some(each => each.isBusy || this.#flushes.has(each))) {
      using limit = new Deadline(core.env.clock, timeoutMs, 'a handler', this.#closing.signal)
      const running = partitions.flatMap(each => [each.whenIdle(), this.#flushes.get(each)])
      await finishesBefore(Promise.all(running), limit.signal)
    }
    await this.#call('onPartitionsLost', partitions, () => {})
  }

  /** Never rejects. `onReturned` is called only if the hook succeeds in time. */
  async #call(
    name: keyof RebalanceHooks,
    partitions: Owned<K, V>,
    onReturned: (handled: Owned<K, V>) => void,
  ): Promise<void> {
    if (partitions.length === 0) return
    const { core, timeoutMs, retryForMs } = this.#deps
    const [abort, ended] = [new AbortController(), Promise.withResolvers<void>()]
    const call: Call<K, V> = { name, partitions, abort, ended }
    for (const partition of partitions) this.#calls.set(partition, call)
    const returned = this.#invoke(call).then(
      handled => void (this.#end(call) && onReturned(handled)),
      (error: unknown) => void (this.#end(call) && this.#threw(call, error)),
    )
    if (name === 'onPartitionsRevoked') {
      for (const partition of partitions) this.#flushes.set(partition, returned)
    }
    // Only a revocation keeps the group waiting. Others have the usual time for their last retry.
    const limitMs = name === 'onPartitionsRevoked' ? timeoutMs : timeoutMs + retryForMs
    using limit = new Deadline(
      core.env.clock,
      Math.min(limitMs, maxTimerMs),
      name,
      core.scope.signal,
    )
    if (await finishesBefore(ended.promise, limit.signal)) return
    if (core.scope.signal.aborted) abort.abort(core.scope.signal.reason)
    else this.#timeOut(call)
  }

  /** Calls the hook, and again until it succeeds, is not needed, or has failed for `retryFor`. */
  async #invoke(call: Call<K, V>): Promise<Owned<K, V>> {
    const { core, hooks, retryForMs, commit } = this.#deps
    const { clock, log, random } = core.env
    const { name, partitions, abort } = call
    const committing = name === 'onPartitionsRevoked' && { commit: () => commit(partitions) }
    const context = { signal: abort.signal, ...committing }
    for (let count = 1, firstMs: number | undefined; ; count++) {
      // A retry must not load or lock a partition that is moving to another member.
      const isReload = count > 1 && name === 'onPartitionsAssigned'
      const own = isReload ? partitions.filter(({ state }) => state === 'active') : partitions
      try {
        await hooks[name]?.(toTopicPartitions(own), context as never)
        return own
      } catch (error) {
        if (isNeedless(call, error)) throw error
        call.thrown = error
        firstMs ??= clock.monotonicMs()
        const policy = { retryForMs, backoff: core.options.retry }
        const series = { count, elapsedMs: clock.monotonicMs() - firstMs }
        const waitMs = outageWaitMs(policy, series, error, clock.wallMs(), random)
        if (waitMs === undefined) throw error
        const fields = { hook: name, failures: count, waitMs, error }
        log.warn('a rebalance hook threw; retrying after a backoff', fields)
        using wait = new Deadline(clock, waitMs, name, core.scope.signal)
        await finishesBefore(call.ended.promise, AbortSignal.any([wait.signal, abort.signal]))
        if (abort.signal.aborted || !this.#callsOf(partitions).includes(call)) throw error
      }
    }
  }

  /** Returns false if the call had already ended. */
  #end(call: Call<K, V>): boolean {
    if (!this.#callsOf(call.partitions).includes(call)) return false
    for (const partition of call.partitions) this.#calls.delete(partition)
    call.ended.resolve()
    return true
  }

  #threw(call: Call<K, V>, cause: unknown): void {
    const error = errorOf(call, textOf(cause), cause)
    if (isNeedless(call, cause)) {
      this.#deps.core.env.log.warn('a rebalance hook threw for partitions that are lost', { error })
    } else this.#deps.onFailed(error, call.name)
  }

  #timeOut(call: Call<K, V>): void {
    if (!this.#end(call)) return
    const limits = `rebalanceTimeoutMs (${this.#deps.timeoutMs}) or the timeoutMs of close`
    const why =
      'thrown' in call
        ? `its retries ran out of ${limits}: ${textOf(call.thrown)}`
        : `it did not return in time; shorten it, or raise ${limits}`
    const error = errorOf(call, why, call.thrown)
    call.abort.abort(error)
    this.#deps.onFailed(error, call.name, call.name === 'onPartitionsRevoked')
  }

  #abortNeedless(changed: Owned<K, V>): void {
    for (const { name, partitions, abort } of this.#callsOf(changed)) {
      if (name === 'onPartitionsLost') continue
      const needed = name === 'onPartitionsAssigned' ? 'active' : 'revoking'
      if (partitions.some(({ state }) => state === needed)) continue
      abort.abort(partitions[0]?.abort.signal.reason)
    }
  }

  #callsOf(partitions: Owned<K, V>): Call<K, V>[] {
    return [...new Set(partitions.flatMap(each => this.#calls.get(each) ?? []))]
  }
}

/** Whether the hook has thrown because its partitions are gone. */
function isNeedless<K, V>({ name, abort }: Call<K, V>, thrown: unknown): boolean {
  const isFenced = KafkaError.is(thrown) && fencingErrors.has(thrown.code)
  return abort.signal.aborted || (isFenced && name !== 'onPartitionsAssigned')
}

function textOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : formatValue(thrown)
}

function errorOf<K, V>({ name, partitions }: Call<K, V>, why: string, cause?: unknown): KafkaError {
  const some = partitionsText(partitionsOf(partitions.slice(0, 10)))
  const message = `${name} failed for ${some}${partitions.length > 10 ? ' and more' : ''}: ${why}`
  return new KafkaError('ERR_HANDLER', message, { cause, fatal: true })
}
