// The cluster's `klamm.version`, as an open queue knows it. It only rises.

import { levels, newestLevel } from '@klamm/protocol/levels'
import { describeFeatures } from '../../admin/features.ts'
import type { ClientCore } from '../../core.ts'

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
