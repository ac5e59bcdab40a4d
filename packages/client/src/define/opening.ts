// The open queues and the workers of definitions. They are kept in a global, so that a module that
// is evaluated again, in a hot reload or in another bundle, finds them.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { Kafka } from '../kafka.ts'
import { mustBe } from '../option-checks.ts'
import { bindSerde, definedSerde } from '../queue/definitions/defined-serdes.ts'
import {
  type DefinedSchedulers,
  type DefinedTarget,
  forBrowser,
  queueLink,
  retire,
  whenClosed,
} from '../queue/definitions/definitions.ts'
import type { Queue } from '../queue/queue.ts'
import type { Worker } from '../queue/working/worker.ts'
import type { Serde } from '../serde/serde.ts'
import { perProcess } from '../simulation-link.ts'
import { checkSameRelease } from './same-release.ts'
import { jsonData, outputForm, outputSerdeOver, serdeOf } from './serdes.ts'
import type { QueueClient } from './types.ts'

export type Client = Pick<Kafka, 'queue' | 'addFlow'>

interface Schemas {
  readonly state: StandardSchemaV1 | undefined
  readonly output: StandardSchemaV1 | undefined
  readonly schedulers: DefinedSchedulers | undefined
  /** Of a subscription whose topic has a serializer. */
  readonly data: Serde<unknown> | undefined
}

interface Opened {
  /** The options as JSON. */
  readonly key: string
  /** Those of the latest definition. */
  schemas: Schemas
  readonly opening: Promise<Queue>
  queue?: Queue
  hasFailed?: boolean
}

/** What the definitions with one name share on one client. */
interface Shared {
  /** The latest first. There are several only if the options have changed. */
  queues: Opened[]
}

const registryKey: unique symbol = Symbol.for('klamm.definitions')

interface Registry {
  readonly queues: WeakMap<Client, Map<string, Shared>>
  /** By the names of the queue and of the worker. */
  readonly workers: WeakMap<object, Map<string, Worker>>
}

function registry(): Registry {
  const global = globalThis as { [registryKey]?: Registry }
  global[registryKey] ??= { queues: new WeakMap(), workers: new WeakMap() }
  return global[registryKey]
}

/** A function is called again only after it has failed. */
export function clientFrom(given: QueueClient): () => Promise<Client> {
  const state = perProcess<{ client?: Promise<Client> | undefined }>(() => ({}))
  const find = async (): Promise<Client> => {
    const found = await (typeof given === 'function' ? given() : given)
    if (typeof found?.queue === 'function') return found
    throw mustBe(
      'client',
      'a client such as broker.client(), or a function that returns one',
      found,
    )
  }
  return () => {
    const own = state()
    own.client ??= find().catch((error: unknown) => {
      own.client = undefined
      throw error
    })
    return own.client
  }
}

/** Does nothing for a function, whose client is known only when the queue is opened. */
export function bindTo(client: QueueClient | undefined, target: DefinedTarget): void {
  const options = (client as Partial<Kafka> | undefined)?.origin?.().options
  if (options !== undefined) bindSerde(target, options)
}

/** Opens the queue of one definition, once for each client. */
export class Opener {
  /** How often `close` has been called. */
  closeCount = 0
  readonly #target: DefinedTarget
  readonly #schemas: Schemas
  #last: { readonly client: Client; readonly shared: Shared; readonly opened: Opened } | undefined

  constructor(target: DefinedTarget, schemas: Schemas) {
    this.#target = target
    this.#schemas = schemas
  }

  open(client: Client): Promise<Queue> {
    if (this.#last?.client === client && isUsable(this.#last.opened))
      return this.#last.opened.opening
    const { name, defined } = this.#target
    checkSameRelease(`queue ${name}`, client)
    bindTo(client, this.#target)
    const byName = registry().queues.get(client) ?? new Map<string, Shared>()
    const shared = byName.get(name) ?? { queues: [] }
    registry().queues.set(client, byName.set(name, shared))
    shared.queues = shared.queues.filter(isUsable)
    const key = JSON.stringify(defined)
    const [latest] = shared.queues
    const isSame = latest?.key === key && latest.schemas.data === this.#schemas.data
    const opened = isSame ? latest : this.#create(client, key)
    if (opened !== latest) shared.queues.unshift(opened)
    opened.schemas = this.#schemas
    this.#last = { client, shared, opened }
    return opened.opening
  }

  /** Also declares the settings and schedulers that only a process with a worker may. */
  async openForWorker(client: Client): Promise<Queue> {
    const { closeCount } = this
    const queue = await this.open(client)
    await queue[queueLink].beforeWorker()
    // If the client has closed meanwhile, this rejects as the first call would have.
    return !queue[queueLink].isOpen && this.closeCount === closeCount ? this.open(client) : queue
  }

  /** A queue that no other call gets, and that the caller closes. */
  openUnshared(client: Client): Promise<Queue> {
    return this.#create(client, '').opening
  }

  async close(options: Parameters<Queue['close']>[0]): Promise<void> {
    this.closeCount += 1
    const all = this.#last?.shared.queues ?? []
    // If a queue has failed to open, the call that has opened it gets the error.
    const close = (queue: Queue): Promise<void> => queue.close(options)
    await Promise.all(all.map(({ opening }) => opening.then(close, () => {})))
  }

  #create(client: Client, key: string): Opened {
    const { name, defined } = this.#target
    const serde = definedSerde(name, defined)?.serde
    const options = { ...defined.options, build: defined.build }
    const { data, output } = this.#schemas
    const values = output ? serdeOf(serde, () => opened.schemas.output) : outputSerdeOver(serde)
    const formOf = (value: unknown): unknown => outputForm(value, true)
    const created: Promise<Queue> = client.queue(name, {
      ...options,
      // The definition limits its calls itself, together with the opening.
      sendTimeout: false,
      data: serdeOf(data ?? serde ?? jsonData),
      result: serdeOf(serde),
      steps: serde,
      output: Object.assign(values, { [forBrowser]: formOf }),
      state: this.#schemas.state && serdeOf(serde, () => opened.schemas.state),
    })
    const opening = created.then(async queue => {
      await queue[queueLink].declareSchedulers(this.#schemas.schedulers)
      return queue
    })
    const opened: Opened = { key, schemas: this.#schemas, opening }
    opening.then(
      queue => Object.assign(opened, { queue }),
      () => Object.assign(opened, { hasFailed: true }),
    )
    return opened
  }
}

function isUsable({ queue, hasFailed }: Opened): boolean {
  return hasFailed !== true && queue?.[queueLink].isOpen !== false
}

/** The order in which workers were created. Their threads may load in another. */
const workerNumbers = new WeakMap<Worker, number>()
let workerCount = 0
/** For each cluster, resolves when none of its workers so far is loading. */
const loads = new WeakMap<object, Promise<void>>()

/** Once `loading` has succeeded, the earlier worker takes no more jobs, and finishes its own. */
export async function replaceWorker(
  client: Client,
  queue: string,
  name: string | undefined,
  worker: Worker,
  loading: Promise<boolean> | undefined,
): Promise<void> {
  const number = ++workerCount
  workerNumbers.set(worker, number)
  // Each call of `broker.client()` returns another client of the same broker.
  const owner = (client as Partial<Kafka>).origin?.().owner
  const cluster = owner?.isShared ? owner : client
  const earlierLoads = loads.get(cluster)
  if (loading !== undefined) {
    const allLoads = Promise.allSettled([earlierLoads, loading]).then(() => {})
    loads.set(cluster, allLoads)
    if (!(await loading)) return
  }
  const workers = registry().workers.get(cluster) ?? new Map<string, Worker>()
  const key = JSON.stringify([queue, name])
  const other = workers.get(key)
  if (other && (workerNumbers.get(other) ?? 0) > number) return worker[retire]()
  other?.[retire]()
  registry().workers.set(cluster, workers.set(key, worker))
  void worker[whenClosed]().then(async () => {
    // An earlier worker that is still loading must find that it was replaced.
    await earlierLoads
    if (workers.get(key) === worker) workers.delete(key)
  })
}
