// A broker's client listeners and its inter-broker listener, with their limits and metrics.

import type { Address, ByteStream, Env, Network } from '@klamm/base/env'
import type { BrokerLayers } from '../config/effective.ts'
import type { OptionalTuning } from '../config/tuning.ts'
import { maxPeerFrameBytes } from '../limits.ts'
import type { MetadataChanges } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { BrokerMemory } from '../metrics/memory-refusals.ts'
import type { BrokerReport } from '../metrics/report.ts'
import { bucketBoundsMs, RequestMeter } from '../metrics/request-meter.ts'
import type { Connection, ConnectionOptions, Identity } from '../network/connection.ts'
import { ConnectionCounts } from '../network/connection-counts.ts'
import { connectionLimits } from '../network/connection-limits.ts'
import { BrokerListener, type BrokerListenerOptions } from '../network/listener.ts'
import type { ListenerKind } from '../network/listener-kind.ts'
import { RequestMemory } from '../network/request-memory.ts'
import { RequestTurns } from '../network/request-turns.ts'
import { ResponseMemory } from '../network/response-memory.ts'
import { ConnectionRates } from '../quota/connection-rates.ts'
import type { Authenticator } from '../security/authentication/authenticator.ts'
import { anonymous, brokerPrincipal, owner } from '../security/principal.ts'
import type { ListenerOptions } from './broker-options.ts'
import { QuotaPublisher } from './quota-publisher.ts'

export interface BrokerListenersOptions {
  readonly env: Env
  readonly brokerId: number
  readonly listeners: readonly ListenerOptions[]
  /** The network for in-process clients, if any. */
  readonly inProcessNetwork: Network | undefined
  /**
   * The listener whose endpoints are advertised to in-process clients. If undefined, each broker's
   * first listener.
   */
  readonly inProcessListenerName: string | undefined
  readonly authenticator: Authenticator
  /** Returns the current broker configs. */
  readonly layers: () => BrokerLayers
  readonly memory: BrokerMemory
  /** Maximum size of one client request. */
  readonly maxRequestBytes: number
  readonly tuning: OptionalTuning
  /** The quota window: this many seconds' worth of quota can be used in one burst. */
  readonly quotaWindowSeconds: number
  /** The quota window of controller_mutation_rate. */
  readonly mutationWindowSeconds: number
}

/** The options that differ between a broker's listeners. */
type ListenerSpec = Pick<BrokerListenerOptions, 'name' | 'network' | 'address' | 'identify'>

export class BrokerListeners implements MetadataPublisher, AsyncDisposable {
  readonly name = 'listeners'
  /** The memory budget that the responses to all clients share. */
  readonly responseMemory: ResponseMemory
  readonly quotas: QuotaPublisher
  readonly #options: BrokerListenersOptions
  readonly #meters: Readonly<Record<ListenerKind, RequestMeter>>
  readonly #connectionCounts = { client: new ConnectionCounts(), peer: new ConnectionCounts() }
  #connectionCount = 0
  /** The configured listeners in order, followed by the in-process one, if any. */
  readonly #clients: BrokerListener[] = []
  #peers: BrokerListener | undefined

  constructor(options: BrokerListenersOptions) {
    const { clock, log } = options.env
    this.#options = options
    this.responseMemory = new ResponseMemory(options.memory.limits.responses / 2, clock)
    this.quotas = new QuotaPublisher(
      clock,
      options.quotaWindowSeconds,
      options.layers,
      options.mutationWindowSeconds,
    )
    this.#meters = {
      client: new RequestMeter({ ...options.tuning, clock, log }),
      // Never log inter-broker requests as slow: long waits are normal for them.
      peer: new RequestMeter({ clock, log }),
    }
  }

  /** The client listener addresses, with the bound ports once they are open. */
  get addresses(): readonly Address[] {
    return this.#options.listeners.map(({ listen }, index) => {
      return this.#clients[index]?.address ?? listen
    })
  }

  get clientConnections(): Connection[] {
    return this.#clients.flatMap(({ connections }) => [...connections])
  }

  /**
   * Opens all listeners. Rejects with the NetworkError `addressInUse` if a port is taken; disposing
   * of this object then closes the listeners that were already opened.
   */
  async open(answer: ConnectionOptions['answer']): Promise<void> {
    const { env, brokerId, layers, memory } = this.#options
    const { clock, log, buffers } = env
    const nextConnectionId = (): number => {
      this.#connectionCount += 1
      return this.#connectionCount
    }
    const common = { clock, log, buffers, answer, nextConnectionId }
    this.#peers = await BrokerListener.open({
      ...common,
      kind: 'peer',
      name: undefined,
      network: env.peers,
      address: { kind: 'peer', brokerId },
      identify: () => ({ principal: brokerPrincipal }),
      connectionCounts: this.#connectionCounts.peer,
      maxFrameBytes: maxPeerFrameBytes,
      // The inter-broker listener enforces no connection or memory limits, because the sending
      // brokers already limit their own requests.
      limits: undefined,
      admits: undefined,
      requestMemory: undefined,
      responseMemory: undefined,
      requestTurns: undefined,
      meter: this.#meters.peer,
    })
    const requestMemory = new RequestMemory({ limitBytes: memory.limits.requests, clock })
    const requestTurns = new RequestTurns(clock)
    for (const spec of this.#specs()) {
      const { connections, maxSockets } = memory.limits
      const limits = () => connectionLimits(layers(), spec.name, connections, maxSockets)
      const ownRate = new ConnectionRates(this.#options.quotaWindowSeconds)
      const opened = await BrokerListener.open({
        ...common,
        ...spec,
        kind: 'client',
        connectionCounts: this.#connectionCounts.client,
        maxFrameBytes: this.#options.maxRequestBytes,
        limits,
        onNoMemory: () => memory.refused('connections'),
        admits: (host, maxRate) =>
          ownRate.admit(host, limits().maxListenerCreationRate, clock.monotonicMs()) &&
          this.quotas.admits(host, maxRate),
        requestMemory,
        responseMemory: this.responseMemory,
        requestTurns,
        meter: this.#meters.client,
      })
      this.#clients.push(opened)
    }
  }

  publish({ before, after }: MetadataChanges): void {
    if (before.users !== after.users) for (const each of this.#clients) each.usersChanged()
  }

  #specs(): readonly ListenerSpec[] {
    const { env, brokerId, listeners, inProcessNetwork, authenticator } = this.#options
    const specs = listeners.map((options): ListenerSpec => {
      const { name, protocol, listen, network = env.network } = options
      const identify: ListenerSpec['identify'] = protocol.startsWith('SASL_')
        ? ({ remoteAddress }) => authenticator.begin(name, remoteAddress)
        : stream => identityFromCertificate(stream, options)
      return { name, network, address: listen, identify }
    })
    if (inProcessNetwork === undefined) return specs
    const address = { kind: 'peer', brokerId } as const
    const identify = () => ({ principal: owner })
    const name = this.#options.inProcessListenerName
    return [...specs, { name, network: inProcessNetwork, address, identify }]
  }

  report(): Pick<BrokerReport, 'requests' | 'connections'> {
    return {
      requests: {
        client: this.#meters.client.counts(),
        peer: this.#meters.peer.counts(),
        boundsMs: bucketBoundsMs,
      },
      connections: {
        client: this.#connectionCounts.client.count,
        peer: this.#connectionCounts.peer.count,
        throttledMs: this.#meters.client.throttledMs,
      },
    }
  }

  /** Leaves only the inter-broker listener open. */
  async closeClients(): Promise<void> {
    await Promise.all(this.#clients.map(each => each[Symbol.asyncDispose]()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#clients, this.#peers].map(each => each?.[Symbol.asyncDispose]()))
  }
}

/** The mTLS principal from the client certificate; anonymous if there is none. */
function identityFromCertificate(
  { certificateName, certificateAlias }: ByteStream,
  { userOf = own => own }: ListenerOptions,
): Identity | undefined {
  if (certificateName === undefined) return { principal: anonymous }
  const user = userOf({ name: certificateName, alias: certificateAlias })
  return user && { principal: { type: 'User', ...user } }
}
