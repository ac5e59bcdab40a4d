// Warns if one process uses a name both for a queue and for a plain topic, in either order. A
// queue's jobs are records of the topic with its name, so a consumer that adds jobs would loop.

import type { Clock } from '@klamm/base/env'
import type { ClientCore } from './core.ts'
import type { ClientEnv } from './env.ts'

const consequences = {
  consumer: 'a consumer of this process receives each job as a message, and loops if it adds jobs',
  producer: 'each record that a producer of this process sends there runs as a job',
}

type Role = keyof typeof consequences

interface Client {
  readonly env: ClientEnv
  readonly role: Role
  /** For each topic in use, whether the client has warned of it. */
  readonly topics: Map<string, boolean>
}

interface OpenQueue {
  openings: number
  readonly warned: Set<Role>
}

/** Topics and queues are keyed by `cluster id/topic`. */
interface Uses {
  readonly clients: Set<Client>
  readonly queues: Map<string, OpenQueue>
}

/** The clock identifies the process: each simulated one has its own. */
const processes = new WeakMap<Clock, Uses>()

/** Further topics of a client are compared only with the queues that are already open. */
const maxTopics = 1_000

/** Returns the function to call with each topic of the client, once it has loaded metadata. */
export function watchPlainTopics(core: ClientCore, role: Role): (topic: string) => void {
  const { env, scope, metadata } = core
  const client: Client = { env, role, topics: new Map() }
  return topic => {
    const key = `${metadata.clusterId}/${topic}`
    if (scope.signal.aborted || client.topics.has(key)) return
    const { clients, queues } = usesOf(env.clock)
    if (!clients.has(client)) {
      clients.add(client)
      scope.signal.addEventListener('abort', () => clients.delete(client), { once: true })
    }
    if (client.topics.size < maxTopics) client.topics.set(key, false)
    const queue = queues.get(key)
    if (queue !== undefined) warn(client, queue, key, topic)
  }
}

export function noteOpenQueue({ env, scope, metadata }: ClientCore, topic: string): void {
  if (scope.signal.aborted) return
  const { clients, queues } = usesOf(env.clock)
  const key = `${metadata.clusterId}/${topic}`
  const queue = queues.getOrInsertComputed(key, () => ({ openings: 0, warned: new Set() }))
  queue.openings += 1
  const onClosed = (): void => {
    queue.openings -= 1
    if (queue.openings === 0) queues.delete(key)
  }
  scope.signal.addEventListener('abort', onClosed, { once: true })
  for (const client of clients)
    if (client.topics.get(key) === false) warn(client, queue, key, topic)
}

function usesOf(clock: Clock): Uses {
  const uses = processes.get(clock) ?? { clients: new Set(), queues: new Map() }
  processes.set(clock, uses)
  return uses
}

function warn({ env, role, topics }: Client, queue: OpenQueue, key: string, topic: string): void {
  topics.set(key, true)
  if (queue.warned.has(role)) return
  queue.warned.add(role)
  env.log.warn(
    `the topic ${topic} belongs to the queue of that name, so ${consequences[role]}; ` +
      `rename one of them, or set the ${role} option allowQueueTopics if that is intended`,
    { topic },
  )
}
