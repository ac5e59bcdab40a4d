// The queues of one `Kafka` object: opens them, and finds them by name for flows and steps.

import { type ClientOwner, ownedClient, requireOpenOwner } from '../client-owner.ts'
import { type ClientCore, openCore } from '../core.ts'
import { invalid } from '../errors.ts'
import { SharedBrokers } from '../network/shared-brokers.ts'
import { formatValue } from '../option-checks.ts'
import type { KafkaOptions } from '../options.ts'
import { noteOpenQueue } from '../queue-topic-warning.ts'
import { json } from '../serde/json.ts'
import type { AnyStore, StoreHost } from './adding/store-host.ts'
import { inMs } from './common/durations.ts'
import { minFlushMs } from './common/limits.ts'
import { checkQueueName } from './common/topics.ts'
import { bindSerdeIfFirst, definedSerde } from './definitions/defined-serdes.ts'
import { definedOf, queueLink } from './definitions/definitions.ts'
import { needsKlamm } from './errors/errors.ts'
import { checkQueueOptions } from './options/options.ts'
import { retentionWarnings, shortRetentions } from './options/unit-warnings.ts'
import type { Target } from './outbox/targets.ts'
import { Queue } from './queue.ts'
import {
  type HeldQueues,
  hold,
  maxHeld,
  type Reference,
  References,
  usedBy,
} from './queue-references.ts'
import { locate, setUp } from './setup/setup.ts'
import { Polls } from './store/polls.ts'
import { OpenTopics } from './topics/open-topics.ts'
import type { QueueReference } from './types/flow-types.ts'
import type { QueueOptions } from './types/types.ts'
import { closeOverrunMs } from './working/worker.ts'

class Shared {
  readonly brokers = new SharedBrokers()
  readonly polls = new Polls()
  readonly references = new References()
}

const sharedByOwner = new WeakMap<ClientOwner, Shared>()

export class Queues implements StoreHost {
  readonly owner: ClientOwner | undefined
  readonly polls: Polls
  readonly #references: References
  readonly #openCore: () => ClientCore
  /** The queues that the application has opened, by name. */
  readonly #open = new Map<string, Set<Reference<Queue>>>()
  /** Those that were opened for a name. They stay open while anything else uses the connections. */
  readonly #borrowed = new Map<string, Promise<Queue>>()
  /** The option `steps` of open queues. For a definition, that is its serializer. */
  readonly #serializers = new WeakMap<Reference<Queue>, object>()
  readonly #options: KafkaOptions
  #borrowers = 0
  #topics: OpenTopics | undefined

  constructor(options: KafkaOptions, owner: ClientOwner | undefined) {
    const shared = (owner && sharedByOwner.get(owner)) ?? new Shared()
    if (owner?.isShared) sharedByOwner.set(owner, shared)
    this.polls = shared.polls
    this.#references = shared.references
    this.#openCore = () => openCore(options, undefined, shared.brokers)
    this.#options = options
    this.owner = owner
  }

  /** They share the connections of the queues. */
  get topics(): OpenTopics {
    this.#topics ??= new OpenTopics(this.#openCore, this.owner)
    return this.#topics
  }

  async open<Data, Result>(
    name: string,
    options: QueueOptions<Data, Result>,
    held?: HeldQueues,
  ): Promise<Queue<Data, Result>> {
    const { queue, core, closed, reference } = await this.#create(
      name,
      inMs<typeof options>(options),
    )
    for (const warning of Object(options)[retentionWarnings] ?? shortRetentions(options))
      core.env.log.warn(warning, { queue: name })
    if (closed.aborted) return queue
    if (options.steps !== undefined) this.#serializers.set(reference, options.steps)
    const named = (this.#open.get(name) ?? new Set()).add(reference)
    this.#open.set(name, named)
    usedBy(queue, held)
    if (held !== undefined && named.size <= maxHeld) hold(held, reference, closed)
    closed.addEventListener('abort', () => {
      named.delete(reference)
      if (named.size === 0) this.#open.delete(name)
      void this.#closeBorrowed()
    })
    return queue
  }

  async openTarget(name: string, signal: AbortSignal): Promise<Target> {
    const queue = await this.open(name, { create: false, signal })
    const close = (): Promise<void> => queue.close({ timeoutMs: 0 })
    return { store: () => queue[queueLink].store('the outbox'), close }
  }

  hasSerializer(name: string): boolean {
    return definedSerde(name, undefined, this.#options) !== undefined
  }

  openStore(name: string): AnyStore | undefined {
    const queue = this.#oldest(name)
    return queue?.isStore ? queue[queueLink].store('') : undefined
  }

  storeNow(reference: QueueReference): AnyStore | undefined {
    if (typeof reference === 'string') return this.openStore(reference)
    const isStore = reference instanceof Queue && reference.isStore
    return isStore ? reference[queueLink].store('') : undefined
  }

  async withStores<T>(
    references: readonly QueueReference[],
    feature: string,
    work: (stores: AnyStore[]) => T | Promise<T>,
  ): Promise<T> {
    this.#borrowers += 1
    try {
      const queues = await Promise.all(references.map(each => this.#find(each, feature)))
      const stores = queues.map(queue => queue[queueLink].store(feature))
      return await usedBy(Promise.resolve(work(stores)), queues)
    } finally {
      this.#borrowers -= 1
      await this.#closeBorrowed()
    }
  }

  /** Skips those that would bypass the serializer of a definition. */
  #oldest(name: string): Queue | undefined {
    const serde = definedSerde(name, undefined, this.#options)?.serde
    for (const reference of this.#open.get(name) ?? []) {
      if (serde !== undefined && this.#serializers.get(reference) !== serde) continue
      const queue = reference.deref()
      if (queue !== undefined) return queue
    }
    return undefined
  }

  async #find(reference: QueueReference, feature: string): Promise<Queue> {
    if (reference instanceof Queue) return reference
    const name = typeof reference === 'object' ? reference?.name : reference
    if (typeof name !== 'string') {
      throw invalid(`${feature} needs a Queue or the name of one, got ${formatValue(reference)}`)
    }
    const defined = definedOf(reference)
    if (defined !== undefined) bindSerdeIfFirst({ name, defined }, this.#options)
    // An open queue may have other serializers, or another version, than a definition.
    const open = defined ? undefined : this.#oldest(name)
    if (open !== undefined) return open
    const key = borrowKey(name, reference, this.#options)
    const borrowed = this.#borrowed.get(key) ?? this.#borrow(name, feature, reference)
    this.#borrowed.set(key, borrowed)
    return await borrowed
  }

  async #borrow(name: string, feature: string, reference: QueueReference): Promise<Queue> {
    const { options = { create: false }, build, hasState } = definedOf(reference) ?? {}
    const serde = definedSerde(name, definedOf(reference), this.#options)?.serde
    const formats = { data: serde, result: serde, state: hasState ? json() : undefined }
    let queue: Queue | undefined
    try {
      queue = (await this.#create(name, { ...options, build, ...formats })).queue
      queue[queueLink].store(feature)
      return queue
    } catch (error) {
      this.#borrowed.delete(borrowKey(name, reference, this.#options))
      await queue?.close()
      throw error
    }
  }

  async #closeBorrowed(): Promise<void> {
    if (this.#borrowers > 0 || this.#open.size > 0) return
    const borrowed = [...this.#borrowed.values()]
    this.#borrowed.clear()
    await Promise.allSettled(borrowed.map(async queue => (await queue).close()))
  }

  async #create<Data, Result>(
    name: string,
    options: QueueOptions<Data, Result>,
  ): Promise<{
    readonly queue: Queue<Data, Result>
    readonly core: ClientCore
    readonly closed: AbortSignal
    readonly reference: Reference<Queue>
  }> {
    checkQueueName(name)
    checkQueueOptions(options)
    requireOpenOwner(this.owner)
    const core = this.#openCore()
    // No closure here or in `open` may use the queue itself, which would keep it reachable.
    let reference: Reference<Queue> | undefined
    const destroy = (): Promise<void> => core[Symbol.asyncDispose]()
    this.owner?.adopt(
      ownedClient(core, {
        close: timeoutMs => reference?.deref()?.close({ timeoutMs }) ?? destroy(),
        closeOverrunMs: closeOverrunMs + minFlushMs,
      }),
    )
    try {
      const { version } = options
      const patiently = <T>(step: () => Promise<T>) =>
        core.problem.throughStart(step, options.signal)
      const found = await patiently(() => locate(core, name, options))
      const context = { ...found, openCore: this.#openCore, version }
      if (version !== undefined && !found.isKlamm) throw needsKlamm('the option version')
      const opened = await patiently(() => setUp(context, options))
      const queue = new Queue<Data, Result>(context, this, opened, options)
      noteOpenQueue(core, found.topics.normal)
      reference = this.#references.to(queue as Queue, core)
      return { queue, core, reference, closed: core.scope.signal }
    } catch (error) {
      await destroy()
      throw error
    }
  }
}

function borrowKey(name: string, reference: QueueReference, client: KafkaOptions): string {
  const defined = definedOf(reference)
  return JSON.stringify([name, defined, definedSerde(name, defined, client)?.id])
}
