// The jobs of one worker, from a job store: shares the worker's free slots among the partitions.

import { murmur2 } from '@klamm/base'
import { once, type Timer } from '@klamm/base/env'
import { ClaimJobs } from '@klamm/protocol'
import { failureWorkerPrefix, jobLimits } from '@klamm/protocol/jobs'
import { withStopReports, workerIdOn } from '@klamm/protocol/suspicion'
import { invalid } from '../../errors.ts'
import { within } from '../../network/with-timeout.ts'
import { minBrokerCloseMs } from '../../share/core/limits.ts'
import type { StoreHost } from '../adding/store-host.ts'
import { readableConfigs } from '../cluster/stored-queue.ts'
import { confirmationWaitMs, outcomeWaitMs } from '../common/limits.ts'
import { warnOfUnconfirmed } from '../common/unconfirmed.ts'
import { attemptsOf } from '../options/settings.ts'
import { randomId } from '../payloads/records.ts'
import { type ClaimOwner, ClaimSession } from '../store/claim-session.ts'
import type { Store } from '../store/store.ts'
import type { JobSource, WorkerParts } from './job-source.ts'
import { PartitionTurns } from './partition-turns.ts'
import { Slots } from './slots.ts'

/** How often a closing worker checks whether a broker is left to confirm its completions. */
const brokerCheckMs = 100

export class ClaimSource<Data, Result> implements JobSource {
  hasUnconfirmedResults = false
  readonly #store: Store<Data, Result>
  readonly #worker: WorkerParts<Data, Result>
  readonly #slots: Slots<Data, Result>
  readonly #owner: ClaimOwner
  /** By partition. */
  readonly #sessions: ClaimSession[] = []
  readonly #stopped = Promise.withResolvers<void>()
  readonly #turns = new PartitionTurns()
  /** Collects the changes of one turn of the event loop into one request per partition. */
  #pump: Timer | undefined
  #state: 'new' | 'running' | 'stopped' = 'new'
  #subscription: Disposable | undefined
  #closing: { readonly atMs: number; readonly timer: Timer } | undefined
  #brokerCheck: Timer | undefined
  #failure: unknown

  constructor(store: Store<Data, Result>, host: StoreHost, worker: WorkerParts<Data, Result>) {
    const { env, clientId } = store.context.core
    const id = randomId(env.random, 16)
    // Several workers may start in one ms.
    const since =
      Math.floor(env.clock.wallMs()) * 1_000 +
      ((murmur2(new TextEncoder().encode(id)) >>> 0) % 1_000)
    // A starting program may still add listeners, and a short one gains nothing from waiting.
    const listenersDueMs = env.clock.monotonicMs() + confirmationWaitMs
    this.#store = store
    this.#worker = worker
    this.#slots = new Slots(store, host, worker, this.#pumpSoon)
    this.#owner = {
      id:
        (worker.onFailure ? failureWorkerPrefix : '') +
        workerIdOn(
          withStopReports(id),
          env.localBrokerId?.(),
          env.brokerOwnerId?.(),
          Boolean(env.isBrokerCutOff),
        ),
      label: `${(worker.name ?? clientId).slice(0, 240)}-${id.slice(0, 6)}`,
      version: store.context.version,
      build: () => worker.handled?.build,
      since: () => (worker.batching ? undefined : since),
      maxSuspicion: () => this.#slots.suspects.maxSuspicion,
      onJobs: jobs => {
        worker.onReady()
        for (const { session, job } of jobs) {
          if (!session.isDry && job.follows === undefined)
            this.#turns.claimed(session.partition, job.groups)
        }
        this.#slots.add(jobs)
      },
      canUndo: () => worker.batching === undefined,
      wantsSkipped: () => worker.events.has('cancelled'),
      followers: () => this.#slots.followers,
      // A program may wait for this event before it adds its next job.
      completionDelayMs: () =>
        worker.completionDelayMs ?? (worker.events.has('completed') ? undefined : outcomeWaitMs),
      needsConfirmations: () =>
        worker.events.has('completed') ||
        worker.events.has('failed') ||
        env.clock.monotonicMs() < listenersDueMs,
      onSkipped: held => this.#slots.skip(held),
      whenStopped: (held, listener) => this.#slots.whenStopped(held, listener),
      onNeedsState: once(async () => {
        const problem = `queue ${store.context.name} has state, so this worker gets no jobs`
        worker.onError(invalid(`${problem}; open the queue with the option state`))
      }),
      onChange: this.#pumpSoon,
      onFatal: error => {
        this.#failure ??= error
        void this.#stop()
      },
    }
  }

  async run(): Promise<void> {
    const { leaders, context } = this.#store
    if (this.#state !== 'new') return
    if (context.core.scope.signal.aborted) return await this.#stop()
    this.#state = 'running'
    context.core.scope.signal.addEventListener('abort', this.#stop)
    this.#subscription = leaders.onChange(this.#pumpSoon)
    // The leader enforces the attempts, also if the worker cannot read them.
    if (this.#worker.batching !== undefined) this.#readAttempts().catch(() => {})
    this.#pumpSoon()
    await this.#stopped.promise
    if (this.#failure !== undefined) throw this.#failure
  }

  setConcurrency(concurrency: number): void {
    if (concurrency === this.#slots.concurrency) return
    this.#slots.concurrency = concurrency
    this.#pumpSoon()
  }

  setPaused(isPaused: boolean): void {
    this.#slots.isPaused = isPaused
    this.#pumpSoon()
  }

  listenerAdded(): void {
    if (this.#owner.needsConfirmations()) for (const each of this.#sessions) each.listenerAdded()
  }

  abortAll(): void {
    const { core, name: queue } = this.#store.context
    const jobIds = this.#slots.abortAll()
    if (jobIds.length === 0) return
    const message = 'jobs were aborted and will run again, because closing reached its timeoutMs'
    core.env.log.warn(message, { queue, jobs: jobIds.length, jobIds: jobIds.slice(0, 10).join() })
  }

  close(timeoutMs: number): Promise<void> {
    if (this.#state !== 'running') return this.#stop()
    const { clock } = this.#store.context.core.env
    const atMs = clock.monotonicMs() + timeoutMs
    if (atMs < (this.#closing?.atMs ?? Number.POSITIVE_INFINITY)) {
      this.#closing?.timer.cancel()
      this.#closing = { atMs, timer: clock.setTimer(timeoutMs, this.#stop) }
    }
    this.#brokerCheck ??= clock.setTimer(brokerCheckMs, this.#stopWithoutBrokers)
    this.setPaused(true)
    if (this.#worker.stopsBetweenSteps) this.#slots.stopBetweenSteps()
    return this.#stopped.promise
  }

  async destroy(): Promise<void> {
    void this.#stop()
  }

  /** Late confirmations are worth waiting for a new leader, but not for a cluster that is gone. */
  readonly #stopWithoutBrokers = async (): Promise<void> => {
    const { brokers, env } = this.#store.context.core
    const { length } = this.#sessions.flatMap(each => each.unconfirmed)
    if (length > 0 && length === this.#slots.unsettled) {
      const options = { lane: 'probe', timeoutMs: minBrokerCloseMs } as const
      await brokers.versionFor('any', ClaimJobs, options).catch(this.#stop)
    }
    if (this.#state === 'running' && this.#sessions.some(each => each.hasOutcomes))
      this.#brokerCheck = env.clock.setTimer(brokerCheckMs, this.#stopWithoutBrokers)
  }

  readonly #pumpSoon = (): void => {
    if (this.#state !== 'running') return
    this.#pump ??= this.#store.context.core.env.clock.setTimer(0, () => {
      this.#pump = undefined
      this.#slots.start()
      const isDone = this.#slots.unsettled === 0 && !this.#sessions.some(each => each.hasOutcomes)
      if (this.#closing !== undefined && isDone) void this.#stop()
      else this.#ask()
    })
  }

  /**
   * Partitions that had jobs share the free slots, and take turns if there are too few. The others
   * each wait for a job even if no slot is free, because the busy ones may never leave one.
   */
  #ask(): void {
    const { leaders } = this.#store
    const sessions = this.#sessions
    while (sessions.length < leaders.count) {
      sessions.push(new ClaimSession(leaders, sessions.length, this.#owner))
    }
    const { free, isHeld } = this.#slots
    if (sessions.length === 1) {
      sessions[0]?.update(free)
      return
    }
    // While a partition's request is under way, another one may fill all slots.
    const capacity = this.#slots.concurrency * (this.#worker.batching?.size ?? 1)
    for (const { partition, isDry } of sessions) {
      this.#turns.limitArrears(partition, isDry ? 0 : capacity)
    }
    const eager = sessions.filter(session => session.isEager)
    const others = sessions.filter(session => !session.isEager)
    const coming = sessions.map(({ reserved }) => reserved)
    const left = Math.max(0, free - coming.reduce((sum, jobs) => sum + jobs, 0))
    const asks = this.#turns.divide(
      Math.min(left, eager.length * jobLimits.items),
      eager.map(({ partition }) => partition),
      coming,
    )
    for (const [i, session] of eager.entries()) session.update(asks[i] ?? 0)
    for (const session of others) session.update(isHeld ? 0 : Math.max(1, free))
  }

  async #readAttempts(): Promise<void> {
    const { core, topics } = this.#store.context
    const [group] = await readableConfigs(core, [{ type: 'group', name: topics.normal }])
    if (group !== undefined) this.#slots.queueAttempts = attemptsOf(group)
  }

  #reportUnconfirmed(): void {
    const { core, name: queue } = this.#store.context
    const ids = this.#sessions.flatMap(each => each.ended).map(({ job }) => job.id)
    if (ids.length === 0) return
    this.hasUnconfirmedResults = true
    warnOfUnconfirmed(core.env.log, queue, ids)
  }

  readonly #stop = once(async () => {
    const { env, scope } = this.#store.context.core
    this.#state = 'stopped'
    scope.signal.removeEventListener('abort', this.#stop)
    this.#subscription?.[Symbol.dispose]()
    this.#pump?.cancel()
    this.#brokerCheck?.cancel()
    this.#closing?.timer.cancel()
    this.#reportUnconfirmed()
    this.#slots.close()
    for (const session of this.#sessions) session[Symbol.dispose]()
    const left = Promise.allSettled(this.#sessions.map(session => session.leave()))
    await within(left, env.clock, minBrokerCloseMs, 'leaving', {}).catch(() => {}) // Claims expire.
    this.#stopped.resolve()
  })
}
