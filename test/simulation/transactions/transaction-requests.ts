// The requests of one raw transactional producer, in the versions of transactions v1 or v2. Each
// method makes one attempt, and returns the error; NETWORK_EXCEPTION if there was no response.

import { zeroUuid } from '@klamm/base'
import {
  AddOffsetsToTxn,
  AddPartitionsToTxn,
  type ApiSchema,
  EndTxn,
  type ErrorName,
  errorNameOf,
  FindCoordinator,
  InitProducerId,
  OffsetFetch,
  Produce,
  type RequestOf,
  type ResponseOf,
  TxnOffsetCommit,
} from '@klamm/protocol'
import {
  type BrokerAddress,
  RawClient,
  type RawClientOptions,
  requestTimeoutMs,
} from '../raw/raw-client.ts'

export interface Identity {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface Place {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  /** Whether records may be tombstones. */
  readonly mayDelete: boolean
}

export interface TransactionRequestsOptions extends RawClientOptions {
  readonly transactionalId: string
  readonly version: 1 | 2
  readonly timeoutMs: number
}

/** A short timeout, so that abandoned requests are still in flight when the producer continues. */
const patienceMs = 1_200

const [groupKey, transactionKey] = [0, 1]

export class TransactionRequests {
  readonly client: RawClient
  readonly #options: TransactionRequestsOptions
  /** Coordinators by key type, and leaders by topic and partition. Dropped after any error. */
  readonly #addresses = new Map<number | string, BrokerAddress>()
  /** The number of requests that got no response, and so may still take effect. */
  unansweredCount = 0

  constructor(options: TransactionRequestsOptions) {
    this.#options = options
    this.client = new RawClient(options)
  }

  async init(): Promise<Identity & { readonly error: ErrorName }> {
    const { transactionalId, timeoutMs: transactionTimeoutMs } = this.#options
    const request = { transactionalId, transactionTimeoutMs, producerId: -1, producerEpoch: -1 }
    const response = await this.#ask(transactionKey, InitProducerId, 4, request)
    return { ...identityOf(response), error: this.#errorOf(response?.errorCode) }
  }

  async addPartition(identity: Identity, { topic, partition }: Place): Promise<ErrorName> {
    const response = await this.#ask(transactionKey, AddPartitionsToTxn, 3, {
      transactions: [],
      v3AndBelowTransactionalId: this.#options.transactionalId,
      v3AndBelowProducerId: identity.producerId,
      v3AndBelowProducerEpoch: identity.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
    })
    const [result] = response?.resultsByTopicV3AndBelow[0]?.resultsByPartition ?? []
    return this.#errorOf(result?.partitionErrorCode)
  }

  async addOffsets(identity: Identity): Promise<ErrorName> {
    const request = { ...this.#ids, ...identity }
    return this.#errorOf((await this.#ask(transactionKey, AddOffsetsToTxn, 3, request))?.errorCode)
  }

  async produce(place: Place, batch: Uint8Array): Promise<ErrorName> {
    const { transactionalId, version } = this.#options
    const partitionData = [{ index: place.partition, records: [batch] }]
    const response = await this.#ask(place, Produce, version === 2 ? 12 : 9, {
      transactionalId,
      acks: -1,
      timeoutMs: requestTimeoutMs,
      topicData: [{ name: place.topic, topicId: zeroUuid, partitionData }],
    })
    return this.#errorOf(response?.responses[0]?.partitionResponses[0]?.errorCode)
  }

  async commitOffset(identity: Identity, place: Place, offset: number, metadata: string) {
    const committed = {
      committedOffset: offset,
      committedLeaderEpoch: -1,
      committedMetadata: metadata,
    }
    const partitions = [{ partitionIndex: place.partition, ...committed }]
    const response = await this.#ask(groupKey, TxnOffsetCommit, this.#endVersion, {
      ...this.#ids,
      ...identity,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: null,
      topics: [{ name: place.topic, topicId: zeroUuid, partitions }],
    })
    return this.#errorOf(response?.topics[0]?.partitions[0]?.errorCode)
  }

  /** Fetches the committed offset with `requireStable`. Resolves with undefined after any error. */
  async fetchOffset({ topic, partition }: Place) {
    const response = await this.#ask(groupKey, OffsetFetch, 7, {
      groupId: this.#ids.groupId,
      topics: [{ name: topic, partitionIndexes: [partition] }],
      groups: [],
      requireStable: true,
    })
    const found = response?.topics[0]?.partitions[0]
    return this.#errorOf(response?.errorCode || found?.errorCode) === 'NONE' ? found : undefined
  }

  async end(
    identity: Identity,
    committed: boolean,
  ): Promise<Identity & { readonly error: ErrorName }> {
    const request = { transactionalId: this.#options.transactionalId, ...identity, committed }
    const response = await this.#ask(transactionKey, EndTxn, this.#endVersion, request)
    return { ...identityOf(response), error: this.#errorOf(response?.errorCode) }
  }

  /** The API version to use for EndTxn and TxnOffsetCommit. */
  get #endVersion(): number {
    return this.#options.version === 2 ? 5 : 3
  }

  get #ids() {
    const { transactionalId } = this.#options
    return { transactionalId, groupId: `${transactionalId}-offsets` }
  }

  #errorOf(errorCode: number | undefined): ErrorName {
    const error = errorCode === undefined ? 'NETWORK_EXCEPTION' : errorNameOf(errorCode)
    if (error !== 'NONE' && error !== 'CONCURRENT_TRANSACTIONS') this.#addresses.clear()
    return error
  }

  async #ask<S extends ApiSchema>(
    to: number | Place,
    schema: S,
    version: number,
    request: RequestOf<S>,
  ): Promise<ResponseOf<S> | undefined> {
    const key = typeof to === 'number' ? to : `${to.topic}-${to.partition}`
    const address = this.#addresses.get(key) ?? (await this.#find(to))
    if (address === undefined) return undefined
    this.#addresses.set(key, address)
    const response = await this.client.ask(
      address,
      connection => connection.request(schema, version, request),
      patienceMs,
    )
    if (response === undefined) this.unansweredCount += 1
    return response
  }

  async #find(to: number | Place): Promise<BrokerAddress | undefined> {
    const { client } = this
    if (typeof to !== 'number') return (await client.topic(to.topic))?.leaders.get(to.partition)
    const { groupId, transactionalId } = this.#ids
    const body = {
      key: '',
      keyType: to,
      coordinatorKeys: [to === groupKey ? groupId : transactionalId],
    }
    const response = await client.ask(client.anyBroker(), connection =>
      connection.request(FindCoordinator, 4, body),
    )
    const found = response?.coordinators[0]
    return found?.errorCode === 0 ? { host: found.host, port: found.port } : undefined
  }
}

function identityOf(response: Identity | undefined): Identity {
  return { producerId: response?.producerId ?? -1, producerEpoch: response?.producerEpoch ?? -1 }
}
