// The doors of a broker, those for clients and one for other brokers, with what bounds and measures
// what comes in by them.

import type { Address, ByteStream, Env, Network } from '@klamm/base/env'
import type { ListenerKind } from '../apis/handler.ts'
import type { ListenerOptions } from '../broker-options.ts'
import type { BrokerLayers } from '../config/effective.ts'
import { maxClientAnswerBytes, maxPeerFrameBytes } from '../limits.ts'
import type { BrokerReport } from '../observe/report.ts'
import { bucketBoundsMs, RequestMeter } from '../observe/request-meter.ts'
import { ConnectionRates } from '../quota/connection-rates.ts'
import type { Logins } from '../security/logins.ts'
import { anonymous, brokerPrincipal, owner } from '../security/principal.ts'
import { AnswerMemory } from './answer-memory.ts'
import type { ConnectionOptions, Identity } from './connection.ts'
import { ConnectionCensus } from './connection-census.ts'
import { connectionLimits } from './connection-limits.ts'
import { BrokerListener, type BrokerListenerOptions } from './listener.ts'
import { QuotaKeeper } from './quota-keeper.ts'
import { RequestMemory } from './request-memory.ts'
import { RequestTurns } from './request-turns.ts'

export interface BrokerListenersOptions {
  readonly env: Env
  readonly brokerId: number
  readonly listeners: readonly ListenerOptions[]
  /** Where clients of this process connect, if there are any. */
  readonly within: Network | undefined
  readonly logins: Logins
  /** The configs of the broker as they are now. */
  readonly layers: () => BrokerLayers
  /** Bytes of requests that all clients together may have here. */
  readonly clientRequestBytes: number
  /** Of one request of a client. */
  readonly maxRequestBytes: number
  /** A request of a client that takes longer is logged, in ms. */
  readonly slowRequestMs: number
  /** What a quota allows in so many seconds may be used at once. */
  readonly quotaWindowSeconds: number
  /** The same for controller_mutation_rate. */
  readonly mutationWindowSeconds: number
}

/** What differs between the listeners of a broker. */
type Door = Pick<BrokerListenerOptions, 'name' | 'network' | 'address' | 'identify'>

export class BrokerListeners implements AsyncDisposable {
  /** Shared by the answers to all clients. */
  readonly answerMemory: AnswerMemory
  readonly quotas: QuotaKeeper
  readonly #options: BrokerListenersOptions
  readonly #meters: Readonly<Record<ListenerKind, RequestMeter>>
  readonly #census = { client: new ConnectionCensus(), peer: new ConnectionCensus() }
  #connectionCount = 0
  /** Those of the options, in their order, and perhaps one for clients of this process. */
  readonly #clients: BrokerListener[] = []
  #peers: BrokerListener | undefined

  constructor(options: BrokerListenersOptions) {
    const { clock, log } = options.env
    this.#options = options
    this.answerMemory = new AnswerMemory(maxClientAnswerBytes, clock)
    this.quotas = new QuotaKeeper(
      clock,
      options.quotaWindowSeconds,
      options.layers,
      options.mutationWindowSeconds,
    )
    this.#meters = {
      client: new RequestMeter({ clock, log, slowRequestMs: options.slowRequestMs }),
      // Brokers wait for each other as a matter of course.
      peer: new RequestMeter({ clock, log, slowRequestMs: Number.POSITIVE_INFINITY }),
    }
  }

  /** Where clients connect; once they are open with the real ports. */
  get addresses(): readonly Address[] {
    return this.#options.listeners.map(({ listen }, index) => {
      return this.#clients[index]?.address ?? listen
    })
  }

  /** Fails with NetworkError `addressInUse`; what was opened is closed by disposing of this. */
  async open(answer: ConnectionOptions['answer']): Promise<void> {
    const { env, brokerId, layers, clientRequestBytes: limitBytes } = this.#options
    const { clock, log } = env
    const nextConnectionId = (): number => {
      this.#connectionCount += 1
      return this.#connectionCount
    }
    const common = { clock, log, answer, nextConnectionId }
    this.#peers = await BrokerListener.open({
      ...common,
      kind: 'peer',
      name: undefined,
      network: env.peers,
      address: { kind: 'peer', brokerId },
      identify: () => ({ principal: brokerPrincipal }),
      census: this.#census.peer,
      maxFrameBytes: maxPeerFrameBytes,
      // What clients hold is bounded over all of them; brokers bound what they ask of each other.
      limits: undefined,
      admits: undefined,
      requestMemory: undefined,
      answerMemory: undefined,
      requestTurns: undefined,
      meter: this.#meters.peer,
    })
    const requestMemory = new RequestMemory({ limitBytes, clock })
    const requestTurns = new RequestTurns(clock)
    for (const door of this.#doors()) {
      const limits = () => connectionLimits(layers(), door.name)
      const ownRate = new ConnectionRates(this.#options.quotaWindowSeconds)
      const opened = await BrokerListener.open({
        ...common,
        ...door,
        kind: 'client',
        census: this.#census.client,
        maxFrameBytes: this.#options.maxRequestBytes,
        limits,
        admits: (host, maxRate) =>
          ownRate.admit(host, limits().maxListenerCreationRate, clock.monotonicMs()) &&
          this.quotas.admits(host, maxRate),
        requestMemory,
        answerMemory: this.answerMemory,
        requestTurns,
        meter: this.#meters.client,
      })
      this.#clients.push(opened)
    }
  }

  #doors(): readonly Door[] {
    const { env, brokerId, listeners, within, logins } = this.#options
    const doors = listeners.map((options): Door => {
      const { name, protocol, listen, network = env.network } = options
      const identify: Door['identify'] = protocol.startsWith('SASL_')
        ? ({ remoteAddress }) => logins.begin(name, remoteAddress)
        : stream => certified(stream, options)
      return { name, network, address: listen, identify }
    })
    if (within === undefined) return doors
    const address = { kind: 'peer', brokerId } as const
    const identify = () => ({ principal: owner })
    return [...doors, { name: undefined, network: within, address, identify }]
  }

  report(): Pick<BrokerReport, 'requests' | 'connections'> {
    return {
      requests: {
        client: this.#meters.client.counts(),
        peer: this.#meters.peer.counts(),
        boundsMs: bucketBoundsMs,
      },
      connections: {
        client: this.#census.client.count,
        peer: this.#census.peer.count,
        throttledMs: this.#meters.client.throttledMs,
      },
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const listener of this.#clients) await listener[Symbol.asyncDispose]()
    await this.#peers?.[Symbol.asyncDispose]()
  }
}

/** Whoever his certificate says; anybody without one. */
function certified(
  { certificateName, certificateAlias }: ByteStream,
  { userOf = own => own }: ListenerOptions,
): Identity | undefined {
  if (certificateName === undefined) return { principal: anonymous }
  const user = userOf({ name: certificateName, alias: certificateAlias })
  return user && { principal: { type: 'User', ...user } }
}
