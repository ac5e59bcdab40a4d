// The base of the raw clients: connections to brokers, requests with a timeout, and topic metadata.
// Raw clients use the protocol directly, to do things that a well-behaved client never would.

import { type Random, zeroUuid } from '@klamm/base'
import type { Address, Env } from '@klamm/base/env'
import { NetworkError } from '@klamm/base/env'
import { errorNameOf, Metadata } from '@klamm/protocol'
import { RawConnection } from './raw-connection.ts'

export interface RawClientOptions {
  readonly env: Env
  readonly random: Random
  readonly bootstrap: readonly BrokerAddress[]
  /** If true, the client ignores leader epochs and trusts the most recent metadata response. */
  readonly isForgetful?: boolean
}

export interface BrokerAddress {
  readonly host: string
  readonly port: number
}

export interface LeaderAddress extends BrokerAddress {
  readonly leaderEpoch: number
}

export interface TopicMetadata {
  readonly error: string
  readonly topicId: string
  /** By partition; a partition without a leader is omitted. */
  readonly leaders: ReadonlyMap<number, LeaderAddress>
  readonly partitionCount: number
}

/** The timeout given to brokers. After twice this time, the client closes the connection. */
export const requestTimeoutMs = 3_000
const retryPauseMs = 100

export class RawClient {
  readonly env: Env
  readonly random: Random
  readonly #bootstrap: readonly BrokerAddress[]
  readonly #isForgetful: boolean
  /** Holds promises, so that requests wait for a pending connection and stay in order. */
  readonly #connections = new Map<string, Promise<RawConnection>>()
  readonly #open = new Set<RawConnection>()
  /** The highest leader epoch seen, by topic id and partition. */
  readonly #leaderEpochs = new Map<string, number>()

  constructor(options: RawClientOptions) {
    this.env = options.env
    this.random = options.random
    this.#bootstrap = options.bootstrap
    this.#isForgetful = options.isForgetful ?? false
  }

  anyBroker(): BrokerAddress {
    return this.random.pick(this.#bootstrap)
  }

  /** A short random back-off before a retry. */
  pause(): Promise<void> {
    return this.env.clock.sleep(retryPauseMs * (0.5 + this.random.float()))
  }

  /** Resolves with undefined if there is no response, because of a disconnect or a timeout. */
  async ask<T>(
    broker: BrokerAddress,
    ask: (connection: RawConnection) => Promise<T>,
    timeoutMs = 2 * requestTimeoutMs,
  ): Promise<T | undefined> {
    const { clock } = this.env
    try {
      const connection = await this.#connection(broker)
      const { promise: timeout, reject } = Promise.withResolvers<never>()
      const timer = clock.setTimer(timeoutMs, () => {
        reject(new NetworkError('timeout', 'no answer'))
        connection.close()
      })
      try {
        return await Promise.race([ask(connection), timeout])
      } finally {
        timer.cancel()
        timeout.catch(() => undefined)
      }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      return undefined
    }
  }

  /**
   * Resolves with undefined if there is no response. Like real clients, it ignores a leader whose
   * epoch is older than one already seen, because an isolated broker still reports that leader.
   */
  async topic(name: string): Promise<TopicMetadata | undefined> {
    const response = await this.ask(this.anyBroker(), connection =>
      connection.request(Metadata, 12, {
        topics: [{ topicId: zeroUuid, name }],
        allowAutoTopicCreation: false,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: false,
      }),
    )
    const found = response?.topics[0]
    if (response === undefined || found === undefined) return undefined
    const brokers = new Map(response.brokers.map(broker => [broker.nodeId, broker]))
    return {
      error: errorNameOf(found.errorCode),
      topicId: found.topicId,
      partitionCount: found.partitions.length,
      leaders: new Map(
        found.partitions.flatMap(({ partitionIndex, leaderId, leaderEpoch }) => {
          const leader = brokers.get(leaderId)
          if (
            leader === undefined ||
            leaderEpoch < this.#newestEpoch(found.topicId, partitionIndex)
          ) {
            return []
          }
          this.#leaderEpochs.set(`${found.topicId}-${partitionIndex}`, leaderEpoch)
          const { host, port } = leader
          return [[partitionIndex, { host, port, leaderEpoch }] as const]
        }),
      ),
    }
  }

  #newestEpoch(topicId: string, partitionIndex: number): number {
    if (this.#isForgetful) return -1
    return this.#leaderEpochs.get(`${topicId}-${partitionIndex}`) ?? -1
  }

  close(): void {
    for (const connection of this.#open) connection.close()
  }

  async #connection({ host, port }: BrokerAddress): Promise<RawConnection> {
    const key = `${host}:${port}`
    const opening = this.#connections.get(key) ?? this.#connect(key, { kind: 'tcp', host, port })
    const connection = await opening
    if (!connection.isClosed) return connection
    if (this.#connections.get(key) === opening) this.#connections.delete(key)
    return this.#connection({ host, port })
  }

  #connect(key: string, address: Address): Promise<RawConnection> {
    const opening = RawConnection.open(this.env.network, address, new AbortController().signal)
    this.#connections.set(key, opening)
    opening.then(
      connection => this.#open.add(connection),
      () => {
        if (this.#connections.get(key) === opening) this.#connections.delete(key)
      },
    )
    return opening
  }
}
