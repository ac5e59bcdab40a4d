// BullMQ's backend on a job store. BullMQ wants one object with all methods, so each public method
// of the four parts is also a method of the backend, which forwards the call.

import { EventEmitter } from 'node:events'
import type { IQueueBackend } from 'bullmq'
import { Changing } from './changing.ts'
import { Connection } from './connection.ts'
import { splitLast } from './names.ts'
import { type BackendOptions, QueueContext } from './queue-context.ts'
import { Reading } from './reading.ts'
import { Working } from './working.ts'

type Methods<Part> = Pick<Part, keyof Part>

export interface KlammBackend extends Methods<Connection & Reading & Working & Changing> {}

// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the static block defines those methods
export class KlammBackend extends EventEmitter implements IQueueBackend {
  readonly qualifiedName: string
  /** Klamm has no keys like those of Redis. */
  readonly keys: Record<string, string> = {}
  readonly minimumBlockTimeout: number = 0.001
  readonly maximumBlockTimeout: number = 10
  readonly #queue: QueueContext
  readonly #connection: Connection
  readonly #reading: Reading
  readonly #working: Working
  readonly #changing: Changing

  static {
    const queueOf = (backend: KlammBackend): QueueContext => backend.#queue
    forward(KlammBackend, Connection, backend => backend.#connection, queueOf)
    forward(KlammBackend, Reading, backend => backend.#reading, queueOf)
    forward(KlammBackend, Working, backend => backend.#working, queueOf)
    forward(KlammBackend, Changing, backend => backend.#changing, queueOf)
  }

  constructor(given: BackendOptions) {
    super()
    const queue = new QueueContext(given, this)
    this.#queue = queue
    this.qualifiedName = queue.qualifiedName
    this.#connection = new Connection(queue)
    this.#reading = new Reading(queue)
    this.#working = new Working(queue, this.#connection)
    this.#changing = new Changing(queue)
  }

  get closing(): Promise<void> | undefined {
    return this.#queue.closing
  }

  forQueue(name: string, prefix: string = this.#queue.prefix): KlammBackend {
    const { given, session } = this.#queue
    return new KlammBackend({
      name,
      options: { ...given.options, prefix },
      session,
      role: 'sibling',
    })
  }

  toKey(type: string): string {
    return this.#queue.toKey(type)
  }

  parseNodeKey(key: string): { prefix: string; queueName: string; id: string } {
    const [queue, id] = splitLast(key)
    const [prefix, queueName] = splitLast(queue)
    return { prefix, queueName, id }
  }
}

/** Defines the methods on the prototype, because BullMQ makes a backend for each job of a flow. */
function forward<Part extends object>(
  backend: { readonly prototype: KlammBackend },
  part: { readonly prototype: Part },
  partOf: (backend: KlammBackend) => Part,
  queueOf: (backend: KlammBackend) => QueueContext,
): void {
  for (const [name, method] of Object.entries(Object.getOwnPropertyDescriptors(part.prototype))) {
    if (name === 'constructor') continue
    function value(this: KlammBackend, ...given: unknown[]): unknown {
      const queue = queueOf(this)
      const call = (): unknown => Reflect.apply(method.value, partOf(this), given)
      return queue.session.hasCluster ? call() : callEarly(queue, name, call)
    }
    Object.defineProperty(backend.prototype, name, { ...method, value })
  }
}

/** BullMQ's constructors are synchronous, so calls arrive while the broker is still starting. */
function callEarly(queue: QueueContext, name: string, call: () => unknown): unknown {
  const { session } = queue
  switch (name) {
    case 'clientName':
      return call()
    case 'close':
    case 'disconnect':
    case 'disconnectBlocking':
      // These follow the earlier calls, and also work without a cluster.
      return session.withCluster(call).catch(call)
    case 'moveToActive':
    case 'moveStalledJobsToWait':
      return queue.looping(() => session.withCluster(() => {})).then(call)
    default:
      return session.withCluster(call)
  }
}
