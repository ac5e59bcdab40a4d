// Puts the schema registry of a real broker together: its worker thread and its HTTP server.

import type { Logger } from '@klamm/base/env'
import { isLoopback, listenHttp, nodeClock } from '@klamm/base/node'
import type { BrokerOptions, ListenerOptions } from '@klamm/broker'
import type { ListenerPlan, MemoryBudget } from '@klamm/broker/config'
import { SchemaThread, schemaRegistry } from '@klamm/broker/schema-registry'
import { type RegistryPlan, registryAddress } from '../config/registry-option.ts'
import { Logins } from './logins.ts'
import { RestHandler } from './rest-handler.ts'

/** The connections leave file descriptors for Kafka clients. Times are in ms. */
const limits = {
  maxConnections: 2_048,
  timeouts: { headersTimeout: 10_000, requestTimeout: 30_000, keepAliveTimeout: 30_000 },
  silenceMs: 60_000,
}

interface Surroundings {
  readonly plans: readonly ListenerPlan[]
  readonly listeners: readonly ListenerOptions[]
  readonly config: ReadonlyMap<string, string>
  readonly memory: MemoryBudget
  readonly log: Logger
}

/** Returns the broker's `schemaRegistry` option. Throws ConfigError for invalid certificates. */
export async function openRegistry(
  plan: RegistryPlan,
  { plans, listeners, config, memory, log }: Surroundings,
): Promise<NonNullable<BrokerOptions['schemaRegistry']>> {
  const { host, isTls } = registryAddress(plan, plans)
  const { port, needsLogin, listener: name = '' } = plan
  const listener = listeners.find(each => each.name === name)
  const tls = isTls
    ? (await import('../security/tls/certificates.ts')).certificatesOf(config, name, log)
    : undefined
  return schemaRegistry({
    tasks: new SchemaThread(nodeClock, memory.totalBytes),
    serve(front) {
      const logins = new Logins(front, { needsLogin, listener, clock: nodeClock, log })
      const isLocal = !needsLogin && isLoopback(host)
      const { handle } = new RestHandler(front, logins, { isLocal, log })
      return listenHttp(handle, { name: 'the schema registry', host, port, tls, ...limits })
    },
  })
}
