// How flows, steps and `enqueue` reach the job stores of other queues.

import type { ResultPlace } from '@klamm/protocol/jobs'
import type { ClientOwner } from '../../client-owner.ts'
import type { Wait } from '../backend/backend.ts'
import type { Payloads } from '../payloads/records.ts'
import type { Operations } from '../store/operations.ts'
import type { Polls } from '../store/polls.ts'
import type { QueueReference } from '../types/flow-types.ts'
import type { JobAdder, StoreReceipt } from './job-adder.ts'

export interface AnyStore {
  readonly topic: string
  readonly results: Payloads<unknown>
  readonly operations: Operations
  readonly adder: JobAdder<unknown>
  wait(job: Omit<StoreReceipt, 'duplicate'>, options: Wait): Promise<unknown>
  /** In base64. Undefined if it is gone. Without a place, the job must be in the history. */
  storedResult(id: string, at: ResultPlace | undefined): Promise<string | undefined>
}

/** What a queue needs of the `Kafka` object that opened it. */
export interface StoreHost {
  readonly owner: ClientOwner | undefined
  readonly polls: Polls
  /** Whether a definition gives the queue with this name a serializer. */
  hasSerializer(name: string): boolean
  /** The store of the `Queue` with this name that the application has open, if any. */
  openStore(name: string): AnyStore | undefined
  /** The store of a `Queue`, or of an open one with this name. Undefined if that takes a wait. */
  storeNow(queue: QueueReference): AnyStore | undefined
  /** Calls `work` with the store of each queue. Rejects that `feature` needs one if it is none. */
  withStores<T>(
    queues: readonly QueueReference[],
    feature: string,
    work: (stores: AnyStore[]) => T | Promise<T>,
  ): Promise<T>
}
