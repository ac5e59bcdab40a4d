// The Kafka client for a service that calls `startBroker`.

import { present } from '@klamm/base'
import { loadModule } from '@klamm/base/node'
import type { ClientOwner, ConsumerOptions, Kafka, KafkaOptions } from '@klamm/client'
import { serviceHeartbeatMs, serviceSessionMs } from '@klamm/node/config/config-defaults'
import type { Route } from './member.ts'

export type ServiceClientOptions = Omit<KafkaOptions, 'brokers' | 'ssl' | 'sasl'>

export function serviceClient(
  { brokers, network }: Route,
  options: ServiceClientOptions,
  owner?: ClientOwner,
): Kafka {
  // Loaded on demand: a static import would slow down every start.
  const client = loadModule('#client', import.meta.url) as typeof import('@klamm/client')
  class ServiceKafka extends client.Kafka {
    override consumer<K, V>(given: ConsumerOptions<K, V>) {
      return super.consumer(withShortSession(given))
    }
  }
  return new ServiceKafka({ ...options, brokers, env: { network, ...options.env } }, owner)
}

/** `client` must be that of an embedded broker or cluster, which has a network of its own. */
export function routeOf(client: Kafka): Route {
  const { brokers, env } = client.origin().options
  return {
    brokers: `${brokers}`.split(','),
    network: present(env?.network, "the client's network"),
  }
}

/** Compares plain objects by their members, and the rest, such as signals, by identity. */
export function areSameOptions(a: unknown, b: unknown, depth = 2): boolean {
  if (a === b) return true
  if (depth === 0 || !isPlain(a) || !isPlain(b)) return false
  return Object.keys({ ...a, ...b }).every(name => areSameOptions(a[name], b[name], depth - 1))
}

function isPlain(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false
  // Not compared with `Object.prototype`, of which Jest has another.
  return Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null
}

/** Wraps `owner` so that `onConsumer` is called for each new consumer or worker. */
export function withConsumerHook(
  owner: ClientOwner,
  onConsumer: (closed: AbortSignal) => void,
): ClientOwner {
  return {
    isShared: true,
    get isClosed() {
      return owner.isClosed
    },
    get isExiting() {
      return owner.isExiting === true
    },
    adopt(client) {
      if (client.isConsumer && !client.closed.aborted) onConsumer(client.closed)
      owner.adopt(client)
    },
  }
}

/**
 * Gives a consumer a shorter default session timeout. With Kafka's default, the partitions of a
 * killed service instance would not be consumed for 45 s.
 */
function withShortSession<K, V>(given: ConsumerOptions<K, V>): ConsumerOptions<K, V> {
  const { sessionTimeoutMs, heartbeatIntervalMs: interval, groupProtocol } = given ?? {}
  // Change nothing if the caller set the session timeout or the heartbeat interval. Also change
  // nothing under the KIP-848 group protocol, where these two are broker settings.
  if ((sessionTimeoutMs ?? interval) !== undefined || groupProtocol === 'consumer') return given
  return { ...given, sessionTimeoutMs: serviceSessionMs, heartbeatIntervalMs: serviceHeartbeatMs }
}
