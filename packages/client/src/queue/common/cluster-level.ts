// The cluster's `klamm.version`, as an open queue knows it. It only rises.

import { describeFeatures } from '../../admin/features.ts'
import type { ClientCore } from '../../core.ts'

/** The level from which a client may rely on each feature of the brokers. */
export const levels = {
  stores: 4,
  /** Stores route jobs and schedulers between their partitions. */
  routing: 5,
  /** Stores keep a cancellation or a signal for a job that arrives later. */
  earlyChanges: 5,
  /** A delayed job can be moved from `Q.later` to its store in one step. */
  adoption: 5,
  /** The brokers create `Q.job-control` for the clients that need it. */
  controlOnDemand: 5,
  filters: 5,
  debounce: 5,
  retryFrom: 5,
  state: 5,
  enqueue: 5,
  output: 5,
  versions: 5,
  erasure: 6,
  /** The cluster records an erasure, and the jobs that have got data from the erased ones. */
  erasureRecords: 7,
  /** A step stores the classes that an earlier error did not match. */
  namesakes: 7,
  /** One wait takes a signal of any of several names. */
  anyEvent: 7,
  /** A failed attempt may state the delay of its retry. */
  retryAfter: 7,
  /** A job keeps what its worker's schemas have made of its values. */
  validations: 7,
  /** `Q.later` is only an inbox of its store. */
  inbox: 6,
  /** Stores keep a removal for a job that arrives later. */
  earlyRemoval: 7,
  /** A partition knows when a job in another one has taken an id. */
  latestJobs: 7,
  /** Undos of steps, and what else came with them: `children`, `force` and `around`. */
  undo: 6,
  /** Stores record which output is void, and how far a handler has got with its log. */
  voidOutput: 6,
  /** A job that a worker has no handler for waits for another build. */
  declining: 7,
  /** A job keeps the mode of its first step, and can be held at a step. */
  exactReplay: 7,
  /** Every way into a queue has all options of `add`. */
  admission: 6,
  /** Signals may be repeated, and a parent gets the error of its child. */
  replay: 6,
  /** Below it, a broker that ignores the queue's `retention` may lead it. */
  retention: 6,
  /** The sources of settings are recorded; schedulers can be declared, paused and run. */
  declarations: 7,
  /** A topic can feed a queue. */
  subscriptions: 7,
  /** A worker states how long its completions may wait for a commit. */
  completionDelay: 7,
  /** Stores keep what two builds of a service need; see docs/reference/formats.md. */
  deploys: 8,
} as const

/** The highest level that changes what a client does. At that level nothing is polled. */
export const newestLevel: number = Math.max(...Object.values(levels))

const pollMs = 5_000

/** The latest poll by any queue of a client, so that idle queues add no requests. */
interface Poll {
  level: number
  atMs: number
}

const polls = new WeakMap<object, Poll>()

export class ClusterLevel {
  readonly #core: ClientCore
  #level: number
  #poll: Poll = { level: 0, atMs: 0 }
  /** The cluster did not respond. No timer keeps the process alive until the level is next used. */
  #isPaused = false

  /** `level` is 0 for Apache Kafka. */
  constructor(core: ClientCore, level: number) {
    this.#core = core
    this.#level = level
  }

  /** A few seconds behind an upgrade. */
  get current(): number {
    if (this.#isPaused) this.#startPolling()
    this.raise(this.#poll.level)
    return this.#level
  }

  has(feature: keyof typeof levels): boolean {
    return this.current >= levels[feature]
  }

  /** Asks the cluster before it resolves with false. */
  async reaches(level: number, signal?: AbortSignal): Promise<boolean> {
    if (this.#level < level) {
      const features = await describeFeatures(this.#core, { signal })
      this.raise(features.find(({ name }) => name === 'klamm.version')?.level ?? 0)
    }
    return this.#level >= level
  }

  /** For a response which shows that the cluster has at least this level. */
  raise(level: number): void {
    this.#level = Math.max(this.#level, level)
  }

  /** Polls until the cluster is at the newest level, or the queue is closed. */
  follow(client: object): void {
    // The client's address may lead to another cluster by now.
    const fresh = { level: this.#level, atMs: this.#core.env.clock.monotonicMs() }
    this.#poll = Object.assign(polls.get(client) ?? {}, fresh)
    polls.set(client, this.#poll)
    this.#startPolling()
  }

  #startPolling(): void {
    const { env, scope } = this.#core
    this.#isPaused = false
    if (this.#level === 0 || this.#level >= newestLevel || scope.signal.aborted) return
    scope.spawn('following the feature level', async signal => {
      try {
        const poll = this.#poll
        while (this.current < newestLevel) {
          const leftMs = poll.atMs + pollMs - env.clock.monotonicMs()
          if (leftMs > 0) await (env.clock.background ?? env.clock).sleep(leftMs, signal)
          else {
            poll.atMs = env.clock.monotonicMs()
            await this.reaches(newestLevel, signal)
            poll.level = this.#level
          }
        }
      } catch {
        // The calls that a failure affects report it.
        this.#isPaused = true
      }
    })
  }
}
