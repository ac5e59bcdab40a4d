// A request in the hands of fault injection. To fail only some of its partitions, it is split in
// two: one part runs, the other is refused, and the responses are joined.

import { concatBytes } from '@klamm/base'
import {
  type ApiName,
  type ApiSchema,
  decodeRequest,
  decodeResponse,
  type ErrorName,
  encodeRequest,
  encodeResponse,
  type RequestHeader,
  type RequestOf,
} from '@klamm/protocol'
import type { ResponseChunks } from '../network/connection.ts'
import type { InjectedError } from './handler.ts'
import type { ClientConnection, ClientRequest, PartitionFilter } from './interception.ts'
import {
  noSubjects,
  partitionFieldOf,
  partitionIndexOf,
  type RequestSubjects,
  type SubjectLookup,
  subjectsOf,
  type TopicEntry,
  topicNameOf,
} from './request-subjects.ts'

export interface InterceptedOptions {
  readonly connection: ClientConnection
  readonly header: RequestHeader
  readonly frame: Uint8Array
  /** Undefined if the broker does not serve this API or version. */
  readonly schema: ApiSchema | undefined
  readonly lookup: SubjectLookup
  readonly run: (frame: Uint8Array, injectedError?: InjectedError) => Promise<ResponseChunks>
  readonly refuse: (frame: Uint8Array, error: ErrorName) => ResponseChunks
}

/** The APIs that are split, with the fields that list the topics of a request and of a response. */
const topicFields: { readonly [N in ApiName]?: readonly [request: string, response: string] } = {
  Produce: ['topicData', 'responses'],
  ListOffsets: ['topics', 'topics'],
  Metadata: ['topics', 'topics'],
  OffsetCommit: ['topics', 'topics'],
  CreateTopics: ['topics', 'topics'],
  DeleteRecords: ['topics', 'topics'],
  OffsetForLeaderEpoch: ['topics', 'topics'],
  TxnOffsetCommit: ['topics', 'topics'],
  CreatePartitions: ['topics', 'results'],
  DescribeProducers: ['topics', 'topics'],
}

/** Splitting would change the session of these APIs, so their handlers fail the partitions. */
const sessionApis: readonly ApiName[] = ['Fetch', 'ShareFetch', 'ShareAcknowledge']

export class InterceptedRequest implements ClientRequest {
  readonly connection: ClientConnection
  readonly header: RequestHeader
  readonly #options: InterceptedOptions
  #subjects: RequestSubjects | undefined

  constructor(options: InterceptedOptions) {
    this.connection = options.connection
    this.header = options.header
    this.#options = options
  }

  subjects(): RequestSubjects {
    const { schema, lookup } = this.#options
    if (schema === undefined) return noSubjects
    this.#subjects ??= subjectsOf(schema.name, () => this.#decode(schema), lookup)
    return this.#subjects
  }

  run(): Promise<ResponseChunks> {
    return this.#options.run(this.#options.frame)
  }

  async refuse(error: ErrorName, only?: PartitionFilter): Promise<ResponseChunks> {
    const { schema, frame, run, refuse } = this.#options
    if (schema === undefined || only === undefined) return refuse(frame, error)
    if (sessionApis.includes(schema.name)) {
      return await run(frame, (topic, partition) => (only(topic, partition) ? error : undefined))
    }
    const fields = topicFields[schema.name]
    if (fields === undefined) return refuse(frame, error)
    return await this.#split(schema, fields, error, only)
  }

  async #split(
    schema: ApiSchema,
    [requestField, responseField]: readonly [string, string],
    error: ErrorName,
    isRefused: PartitionFilter,
  ): Promise<ResponseChunks> {
    const { lookup, run, refuse } = this.#options
    const { apiVersion, correlationId, clientId } = this.header
    const request = this.#decode(schema)
    const topics = request[requestField] as readonly TopicEntry[]
    const frameOf = (part: readonly TopicEntry[]): Uint8Array => {
      const body = { ...request, [requestField]: part }
      return unframed(encodeRequest(schema, apiVersion, correlationId, clientId, body))
    }
    const rest = filtered(topics, lookup, (topic, partition) => !isRefused(topic, partition))
    // A Metadata response lists the brokers even if it has no topic to describe.
    const hasRest = rest.length > 0 || schema.name === 'Metadata'
    const served = hasRest ? await run(frameOf(rest)) : undefined
    const refused = refuse(frameOf(filtered(topics, lookup, isRefused)), error)
    if (served === undefined || refused === undefined) return refused
    const bodyOf = (chunks: readonly Uint8Array[]) =>
      decodeResponse(schema, apiVersion, unframed(chunks)).body
    const response = bodyOf(served)
    const entries = [response, bodyOf(refused)].flatMap(each => each[responseField] as TopicEntry[])
    const whole = { ...response, [responseField]: joined(topics, entries, lookup) }
    return encodeResponse(schema, apiVersion, correlationId, whole)
  }

  #decode(schema: ApiSchema): RequestOf<ApiSchema> {
    const { apiVersion, bodyOffset } = this.header
    return decodeRequest(schema, apiVersion, this.#options.frame, bodyOffset)
  }
}

function unframed(chunks: readonly Uint8Array[]): Uint8Array {
  return concatBytes(chunks).subarray(4)
}

function filtered(
  topics: readonly TopicEntry[],
  lookup: SubjectLookup,
  keeps: PartitionFilter,
): TopicEntry[] {
  return topics.flatMap(entry => {
    const topic = topicNameOf(entry, lookup)
    const field = partitionFieldOf(entry)
    if (field === undefined) return keeps(topic, undefined) ? [entry] : []
    const kept = (entry[field] ?? []).filter(each => keeps(topic, partitionIndexOf(each)))
    return kept.length === 0 ? [] : [{ ...entry, [field]: kept }]
  })
}

/** One entry for each topic, with topics and partitions in the order of the request. */
function joined(
  requested: readonly TopicEntry[],
  entries: readonly TopicEntry[],
  lookup: SubjectLookup,
): TopicEntry[] {
  const nameOf = (entry: TopicEntry): string => topicNameOf(entry, lookup)
  const partitionsOf = (entry: TopicEntry) => entry[partitionFieldOf(entry) ?? 'partitions'] ?? []
  const answers = Map.groupBy(entries, nameOf)
  return [...Map.groupBy(requested, nameOf)].flatMap(([topic, asked]) => {
    const parts = answers.get(topic) ?? []
    const [first] = parts
    const field = first && partitionFieldOf(first)
    if (field === undefined || !asked.some(partitionFieldOf)) return parts.slice(-1)
    const places = new Map(asked.flatMap(partitionsOf).map((p, i) => [partitionIndexOf(p), i]))
    const placeOf = (each: Parameters<typeof partitionIndexOf>[0]): number =>
      places.get(partitionIndexOf(each)) ?? 0
    const partitions = parts.flatMap(partitionsOf).sort((a, b) => placeOf(a) - placeOf(b))
    return [{ ...first, [field]: partitions }]
  })
}
