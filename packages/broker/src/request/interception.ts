// Lets fault injection take over the requests of clients. The rules are not here: the broker only
// tells what a request is about, and runs or refuses it.

import type { ErrorName, RequestHeader } from '@klamm/protocol'
import type { Connection, ResponseChunks } from '../network/connection.ts'
import type { RequestSubjects } from './request-subjects.ts'

export type ClientConnection = Pick<
  Connection,
  'clientId' | 'isOpen' | 'signal' | 'suspend' | 'close' | 'reset'
>

/** `partition` is undefined where a request names a topic without partitions. */
export type PartitionFilter = (topic: string, partition: number | undefined) => boolean

/** A client's request that has not run yet. Its methods throw DecodeError if it is malformed. */
export interface ClientRequest {
  readonly connection: ClientConnection
  readonly header: RequestHeader
  /** Decodes the request on the first call. */
  subjects(): RequestSubjects
  /** Handles the request as usual. Its synchronous part runs before this returns. */
  run(): Promise<ResponseChunks>
  /**
   * Responds with an error instead. With `only`, the other partitions are handled as usual if the
   * API has an error for each.
   */
  refuse(error: ErrorName, only?: PartitionFilter): Promise<ResponseChunks>
}

export interface Interceptor {
  /** While this is false, the broker does not call `answer`. */
  readonly isActive: boolean
  /** If this throws or rejects, the connection is closed. */
  answer(request: ClientRequest): Promise<ResponseChunks>
}
