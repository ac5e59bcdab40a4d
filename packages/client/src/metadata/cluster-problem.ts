// Finds out why calls keep failing or hanging, so that their errors can name the cause. A Klamm
// broker that has lost its quorum still lists all brokers and leaders, but says so if it is asked.

import { LogThrottle, type TaskScope } from '@klamm/base/env'
import { DescribeCluster, DescribeJobs } from '@klamm/protocol'
import type { ClientEnv } from '../env.ts'
import { KafkaError } from '../errors.ts'
import { LastingProblem, lastingSeconds } from '../lasting-problem.ts'
import type { BrokerAccess } from '../network/brokers.ts'
import { defaultRetry, pause } from '../network/retry.ts'

export interface ClusterProblemOptions {
  readonly env: ClientEnv
  readonly brokers: BrokerAccess
  readonly scope: TaskScope
  /** Whether the application has set `requestTimeoutMs`, and so expects calls to end. */
  readonly hasStatedTimeout: boolean
}

/** With a stated timeout. More than one, because that is chosen for requests, not for a start. */
const maxStartAttempts = 5

/**
 * In ms: how long trouble lasts before the client asks, which is longer than a fail-over; the pause
 * between questions, which is also their timeout; how long trouble or an answer counts as current,
 * which is longer than an attempt to connect; and the pause between warnings.
 */
const times = { askAfter: 3_000, askEvery: 2_000, current: 15_000, logEvery: 60_000 }

/** How long after `askAfter` an instance may wait for its peers without a warning, in ms. */
const startMs = 10_000

/** By `startProblem`, so that all queues of a client log one line between them. */
const startWarnings = new WeakMap<object, LogThrottle>()

export class ClusterProblem {
  readonly #options: ClusterProblemOptions
  readonly #warnings: LogThrottle
  readonly #lasting: Partial<Record<string, LastingProblem>> = {}
  #troubleMs = Number.NEGATIVE_INFINITY
  #nextAskMs = 0
  /** Trouble that ends before this time, such as the start of a cluster, is not logged. */
  #warnFromMs = 0
  /** How often the client's instance was found to be still starting. */
  #startingCount = 0
  #found: { readonly text: string; readonly untilMs: number } | undefined

  constructor(options: ClusterProblemOptions) {
    this.#options = options
    this.#warnings = new LogThrottle(options.env.clock, times.logEvery)
  }

  /** Where a retry loop reports its attempts. */
  of(activity: string): LastingProblem {
    this.#lasting[activity] ??= new LastingProblem(this.#options.env, activity)
    return this.#lasting[activity]
  }

  /** Call when an attempt has failed, or a broker is silent. */
  suspect(): void {
    const { env, scope } = this.#options
    const nowMs = env.clock.monotonicMs()
    if (nowMs - this.#troubleMs > times.current) this.#nextAskMs = nowMs + times.askAfter
    if (nowMs - this.#troubleMs > times.current) this.#warnFromMs = nowMs + lastingSeconds * 1_000
    this.#troubleMs = nowMs
    if (nowMs < this.#nextAskMs || scope.signal.aborted) return
    this.#nextAskMs = nowMs + times.askEvery
    scope.spawn('asking for the state of the cluster', signal => this.#ask(signal))
  }

  /** Adds the cluster's problem, if one is known, to an error that it can have caused. */
  readonly explain = <E>(error: E): E | KafkaError => {
    const { text = '', untilMs = 0 } = this.#found ?? {}
    if (!KafkaError.is(error) || error.message.includes(text)) return error
    if (!error.retriable && error.code !== 'ERR_DELIVERY_TIMEOUT') return error
    if (this.#options.env.clock.monotonicMs() > untilMs) return error
    const { code, message, cause, brokerId, topic, partition, ...details } = error
    return new KafkaError(code, `${message}; ${text}`, {
      ...details,
      ...(cause !== undefined && { cause }),
      ...(brokerId !== undefined && { brokerId }),
      ...(topic !== undefined && { topic }),
      ...(partition !== undefined && { partition }),
    })
  }

  /**
   * Repeats an idempotent `attempt` for as long as it fails because the client's own instance has
   * not been ready yet. The instances of a service may start minutes apart. With a stated
   * timeout, the attempts are limited.
   */
  async throughStart<T>(attempt: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const { env, scope, hasStatedTimeout } = this.#options
    for (let count = 1; ; count++) {
      const before = this.#startingCount
      try {
        return await attempt()
      } catch (error) {
        if (!KafkaError.is(error) || !error.retriable) throw error
        const isStarting = await this.#isStarting()
        if (isStarting && hasStatedTimeout && count >= maxStartAttempts) throw this.explain(error)
        // The instance may have become ready too late for this attempt.
        if (!isStarting && this.#startingCount === before) throw error
      }
      await pause(env.clock, defaultRetry.initialMs, { signal, closed: scope.signal })
    }
  }

  async #isStarting(): Promise<boolean> {
    const { clock, startProblem } = this.#options.env
    const reason = await startProblem?.()
    if (startProblem === undefined || reason === undefined) return false
    if (this.#startingCount === 0) this.#warnFromMs = clock.monotonicMs() + startMs
    this.#startingCount += 1
    if (!startWarnings.has(startProblem))
      startWarnings.set(startProblem, new LogThrottle(clock, times.logEvery))
    this.#note(`this instance is not ready yet: ${reason}`, startWarnings.get(startProblem))
    return true
  }

  #note(text: string | null, warnings: LogThrottle = this.#warnings): void {
    const { clock, log } = this.#options.env
    this.#found = text === null ? undefined : { text, untilMs: clock.monotonicMs() + times.current }
    if (text !== null && clock.monotonicMs() >= this.#warnFromMs)
      warnings.log(() => log.warn('calls wait for the cluster', { reason: text }))
  }

  async #ask(signal: AbortSignal): Promise<void> {
    const { env, brokers } = this.#options
    if (env.startProblem !== undefined && (await this.#isStarting())) return
    const options = { signal, timeoutMs: times.askEvery }
    const body = {
      includeClusterAuthorizedOperations: false,
      endpointType: 1,
      includeFencedBrokers: false,
      klammIncludeAutopilot: false,
    }
    try {
      // Rejects unless the cluster is a Klamm cluster.
      await brokers.versionFor('any', DescribeJobs, options)
      const own = { ...options, lane: 'probe' } as const
      const { klammNoController: text } = await brokers.request('any', DescribeCluster, body, own)
      this.#note(text)
    } catch (error) {
      if (!KafkaError.is(error)) throw error // The failing calls keep their own errors.
    }
  }
}
