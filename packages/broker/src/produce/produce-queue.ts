// Validates and appends the batches of Produce requests. Almost all batches are appended before
// `append` returns. A batch is appended later if it must wait for the worker thread that validates
// records, for the transaction coordinator, for the schema registry, or for the index of scheduled
// jobs. Later batches for the same partition from the same connection or producer then wait behind
// it. Other clients' batches and transaction markers do not wait.

import type { Clock } from '@klamm/base/env'
import { isTransactionalBatch } from '@klamm/protocol'
import { moreMemoryAdvice } from '../config/memory-limits.ts'
import { queuedBatchOverheadBytes } from '../limits.ts'
import type { Partition } from '../partition/partition.ts'
import type { ProducerMemory } from '../partition/producer-memory.ts'
import type { TaskOutcome, ValidateTask } from '../records/record-tasks.ts'
import { type RecordWork, type RequestBudget, retryLater } from '../records/record-work.ts'
import {
  type Admitted,
  type AppendOptions,
  type AppendOutcome,
  admitBatch,
  appendAdmitted,
  unvalidated,
} from './append.ts'
import { checkSchemaIds, type SchemaIdCheck } from './schema-ids.ts'
import type { TransactionVerifier, Verified } from './transaction-verifier.ts'
import { TransactionalBatches } from './transactional-batches.ts'

export interface ProduceOptions extends AppendOptions {
  readonly budget: RequestBudget
}

export interface ProduceMemory {
  /**
   * The maximum total size of the queued batches of all connections, even those that have closed. A
   * batch that does not fit gets a retriable error, unless the queue is empty.
   */
  readonly maxQueuedBytes: number
  readonly producers: Pick<ProducerMemory, 'admit'>
}

export class ProduceQueue {
  readonly #memory: ProduceMemory
  readonly #clock: Clock
  readonly #work: RecordWork
  readonly #checkIds: SchemaIdCheck | undefined
  readonly #transactional: TransactionalBatches
  /**
   * For each ordering key (see `orderKeys`), a promise that resolves when the last batch queued
   * with that key has been appended or rejected.
   */
  readonly #tails = new Map<string, Promise<void>>()
  #queuedBytes = 0

  constructor(
    clock: Clock,
    work: RecordWork,
    verifier: TransactionVerifier,
    memory: ProduceMemory,
    checkIds?: SchemaIdCheck,
  ) {
    this.#checkIds = checkIds
    this.#memory = memory
    this.#clock = clock
    this.#work = work
    this.#transactional = new TransactionalBatches(verifier)
  }

  /**
   * Appends or rejects the batch, and passes the result to `done`. `done` runs in the same tick as
   * the append. If the batch has to wait in the queue, returns a promise that resolves when `done`
   * is called. Otherwise returns undefined.
   *
   * A queued batch is appended even if its connection closes, because a producer with acks=0 does
   * not wait for a response.
   */
  append(
    partition: Partition,
    records: Uint8Array,
    options: ProduceOptions,
    done: (outcome: AppendOutcome) => void,
  ): Promise<void> | undefined {
    const { budget } = options
    const finish = (outcome: AppendOutcome): undefined => {
      partition.traffic.produced(outcome.error)
      done(outcome)
    }
    const admitted = admitBatch(partition, records, options)
    if (admitted.error !== 'NONE') return finish(admitted)
    if (!this.#memory.producers.admit(partition, admitted.header.producerId)) {
      return finish(
        retryLater(`the broker has no memory for another producer; ${moreMemoryAdvice}`),
      )
    }
    const { task } = admitted
    const isBusy = !this.#work.mayRunInline
    const validated = task === undefined ? unvalidated : this.#work.runInline(task, budget)
    const checked = validated && this.#withCheckedIds(partition, validated)
    const isTransactional = isTransactionalBatch(admitted.header)
    const needsProof = isTransactional && !this.#transactional.isInTransaction(admitted)
    const sinceMs = this.#clock.monotonicMs()
    const mustWait =
      needsProof ||
      this.#mustWait(admitted, budget) ||
      partition.hooks.schedule?.whenReady(sinceMs, admitted.batch) !== undefined
    if (checked !== undefined && !(checked instanceof Promise) && !mustWait) {
      return finish(appendAdmitted(admitted, checked, options.wallMs))
    }
    const recompressed = validated?.error === 'NONE' ? validated.recompressed : undefined
    const bytes = records.byteLength + (recompressed?.byteLength ?? 0) + queuedBatchOverheadBytes
    if (this.#queuedBytes > 0 && this.#queuedBytes + bytes > this.#memory.maxQueuedBytes) {
      const reason = 'too many batches are waiting for their records or transaction to be checked'
      return finish(retryLater(reason))
    }
    this.#queuedBytes += bytes
    const validation =
      checked ??
      this.#work
        .runLater(() => task as ValidateTask, budget, isBusy)
        .then(outcome => this.#withCheckedIds(partition, outcome))
    // Verify the transaction of every queued transactional batch. Even a transaction that is open
    // now could end while the batch waits in the queue.
    const verification = isTransactional ? this.#transactional.verify(admitted) : undefined
    const keys = orderKeys(admitted, budget)
    const whenReady = () => partition.hooks.schedule?.whenReady(sinceMs, admitted.batch)
    return this.#inOrder(keys, validation, verification, whenReady, (outcome, verified) => {
      this.#queuedBytes -= bytes
      const proof = verified && this.#transactional.proofOf(admitted, verified)
      finish(appendAdmitted(admitted, outcome, this.#clock.wallMs(), proof))
    })
  }

  #withCheckedIds(partition: Partition, validated: Validation): Validation | Promise<Validation> {
    if (!('schemaIds' in validated)) return validated
    const asked = checkSchemaIds(partition.topicName, validated.schemaIds, this.#checkIds)
    return (
      asked?.then(problem => (problem ? { ...problem, recordErrors: [] } : validated)) ?? validated
    )
  }

  #mustWait(admitted: Admitted, budget: RequestBudget): boolean {
    return this.#tails.size > 0 && orderKeys(admitted, budget).some(key => this.#tails.has(key))
  }

  #inOrder(
    keys: readonly string[],
    validation: Validation | Promise<Validation>,
    verification: Promise<Verified> | undefined,
    whenReady: () => Promise<unknown> | undefined,
    append: (outcome: Validation, verified: Verified | undefined) => void,
  ): Promise<void> {
    const earlier = keys.map(key => this.#tails.get(key))
    const appendWhenReady = (outcome: Validation, verified?: Verified): Promise<void> | void => {
      const ready = whenReady()
      if (ready !== undefined) return ready.then(() => appendWhenReady(outcome, verified))
      for (const key of keys) if (this.#tails.get(key) === tail) this.#tails.delete(key)
      append(outcome, verified)
    }
    const tail = Promise.all([validation, verification, ...earlier]).then(([outcome, verified]) =>
      appendWhenReady(outcome, verified),
    )
    for (const key of keys) this.#tails.set(key, tail)
    return tail
  }
}

type Validation = TaskOutcome<ValidateTask> | typeof unvalidated

/**
 * Returns the batch's ordering keys: one for its connection and one for its producer id, if any.
 * Batches that share an ordering key are appended in the order of their arrival.
 */
function orderKeys({ partition, header }: Admitted, { connectionId }: RequestBudget): string[] {
  const keys = [`${partition.key} connection ${connectionId}`]
  if (header.producerId >= 0) keys.push(`${partition.key} producer ${header.producerId}`)
  return keys
}
