// The subscriptions of one open topic, and the queues that this client has opened for them.

import type { JobOperations } from '@klamm/protocol/jobs'
import type { ClientCore } from '../../core.ts'
import type { CloseOptions } from '../../producer/producer.ts'
import type { ThreadLink } from '../definitions/definitions.ts'
import { hasCode } from '../errors/errors.ts'
import { warnOfSeconds } from '../options/unit-warnings.ts'
import {
  checkMaySubscribe,
  deleteSubscription,
  describeSubscription,
  listSubscriptions,
  replaySubscription,
  type SubscriptionInfo,
  type SubscriptionStart,
  settlePassedOver,
  subscribe,
} from '../setup/subscriptions.ts'
import { ThreadPool } from '../working/threads/thread-pool.ts'

/** The definition of a subscription's queue. It also closes those of earlier hot reloads. */
interface Definition {
  open(): Promise<unknown>
  close(options?: CloseOptions): Promise<void>
}

type Request = Omit<Parameters<typeof subscribe>[1], 'topic'>

export class TopicSubscriptions {
  readonly #core: ClientCore
  readonly #topic: string
  readonly #queues = new Map<string, Definition>()
  /** The events of the latest worker, by the names of its subscription and of itself. */
  readonly #handled = new Map<string, Map<string | undefined, readonly string[]>>()

  constructor(core: ClientCore, topic: string) {
    this.#core = core
    this.#topic = topic
  }

  /** Loads a module once, so that a broken one changes nothing for the instances that run. */
  async checkModule(module: URL | string, link: ThreadLink): Promise<void> {
    await using pool = new ThreadPool(module, this.#core.env.clock, () => {}, link)
    await pool.start()
  }

  /** Call before each worker starts. */
  async start(queue: Definition, request: Request): Promise<void> {
    const wasOpen = this.#queues.has(request.name)
    warnOfSeconds({ core: this.#core, name: request.name }, 'from', request.from)
    await checkMaySubscribe(this.#core, this.#topic)
    await queue.open()
    this.#queues.set(request.name, queue)
    try {
      await subscribe(this.#core, { ...request, topic: this.#topic })
    } catch (error) {
      if (!wasOpen || !hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION')) throw error
      // Another process has deleted the subscription since its queue was opened.
      await this.#closeQueue(request.name)
      await this.start(queue, request)
    }
  }

  /** A second `subscribe` with other handlers looks like a hot reload, but may be a mistake. */
  noteWorker(
    name: string,
    worker: string | undefined,
    events: readonly string[],
    closed?: Promise<void>,
  ): void {
    const workers = this.#handled.get(name) ?? new Map<string | undefined, readonly string[]>()
    const dropped = workers.get(worker)?.filter(event => !events.includes(event)) ?? []
    const own = [...events]
    this.#handled.set(name, workers.set(worker, own))
    // Names may never repeat. Only one entry has none.
    if (worker !== undefined)
      void closed?.then(() => workers.get(worker) === own && workers.delete(worker))
    if (dropped.length === 0) return
    const problem = `subscribe has replaced a worker that also handled ${dropped.join(', ')}`
    const advice = 'to keep getting those events, pass all handlers in one call'
    this.#core.env.log.warn(`${problem}; ${advice}`, { topic: this.#topic, subscription: name })
  }

  list(): Promise<SubscriptionInfo[]> {
    return listSubscriptions(this.#core, this.#topic)
  }

  describe(name: string): Promise<SubscriptionInfo> {
    return describeSubscription(this.#core, this.#topic, name)
  }

  replay(name: string, from: SubscriptionStart): Promise<void> {
    warnOfSeconds({ core: this.#core, name }, 'from', from)
    return replaySubscription(this.#core, this.#topic, name, from)
  }

  settlePassedOver(name: string, request: JobOperations['passedOver'][0]): Promise<number> {
    return settlePassedOver(this.#core, this.#topic, name, request)
  }

  async delete(name: string): Promise<void> {
    await deleteSubscription(this.#core, this.#topic, name)
    await this.#closeQueue(name)
  }

  async close(options: CloseOptions): Promise<void> {
    await Promise.all([...this.#queues.keys()].map(name => this.#closeQueue(name, options)))
  }

  async #closeQueue(name: string, options?: CloseOptions): Promise<void> {
    const queue = this.#queues.get(name)
    this.#handled.delete(name)
    await queue?.close(options)
    if (this.#queues.get(name) === queue) this.#queues.delete(name)
  }
}
