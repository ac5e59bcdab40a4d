// The transaction coordinator. It runs each request as an operation on the shard (the partition of
// __transaction_state) that owns the transactional id. On behalf of the shards, it also allocates
// producer ids and writes transaction markers.

import { KafkaError } from '@klamm/protocol'
import { transactionsTopic } from '../../metadata/index.ts'
import type { ProducerIdSource } from '../producer-ids.ts'
import { type CoordinatorContext, CoordinatorRuntime } from '../runtime/coordinator-runtime.ts'
import type { ReplyTo } from '../runtime/core/outcome.ts'
import type { Transaction, TransactionRecord } from './core/transaction.ts'
import { type TransactionChange, Transactions } from './core/transactions.ts'
import type {
  EndRequest,
  InitRequest,
  ListedTransaction,
  ListRequest,
  MarkerRequest,
  PartitionsRequest,
  ProducerCall,
  ProducerReply,
  TransactionConfig,
  TransactionOperation,
  VerifyReply,
} from './core/types.ts'
import { MarkerSender, type MarkerSenderOptions } from './marker-sender.ts'
import { transactionCodec } from './transaction-codec.ts'

export interface TransactionServiceOptions extends CoordinatorContext {
  readonly config: TransactionConfig
  readonly producerIds: ProducerIdSource
  readonly writeMarkers: MarkerSenderOptions['request']
}

const commitTimeoutMs = 5_000

/**
 * Every request runs its operation synchronously, and resolves when the response may be sent. If
 * this broker cannot process the request, the method rejects with one of these KafkaErrors:
 * - NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS
 * - COORDINATOR_NOT_AVAILABLE. The operation may still take effect.
 * - INVALID_REQUEST if the transactional id is empty
 * - UNSUPPORTED_VERSION if transactions are not enabled
 */
export class TransactionService implements AsyncDisposable {
  readonly runtime: CoordinatorRuntime<
    Transactions,
    TransactionOperation,
    TransactionRecord,
    TransactionChange,
    MarkerRequest
  >
  readonly #options: TransactionServiceOptions
  readonly #markers: MarkerSender

  constructor(options: TransactionServiceOptions) {
    const { env, image, config, writeMarkers: request, onBug } = options
    this.#options = options
    this.#markers = new MarkerSender({ clock: env.clock, log: env.log, image, request, onBug })
    this.runtime = new CoordinatorRuntime({
      ...options,
      topic: transactionsTopic,
      codec: transactionCodec,
      createMachine: coordinatorEpoch => new Transactions(config, coordinatorEpoch),
      commitTimeoutMs: () => commitTimeoutMs,
      send: async (markers, signal): Promise<TransactionOperation | undefined> => {
        if (!(await this.#markers.write(markers, signal))) return undefined
        return { kind: 'markersWritten', transactionalId: markers.transactionalId }
      },
    })
  }

  initProducerId(request: InitRequest, signal: AbortSignal): Promise<ProducerReply> {
    return this.#call({ kind: 'init', request }, signal)
  }

  addPartitions(request: PartitionsRequest, signal: AbortSignal): Promise<ProducerReply> {
    return this.#call({ kind: 'addPartitions', request }, signal)
  }

  verifyPartitions(request: PartitionsRequest, signal: AbortSignal): Promise<VerifyReply> {
    return this.#run(
      request.transactionalId,
      replyTo => ({ kind: 'verify', request, replyTo }),
      signal,
    )
  }

  /**
   * Commits or aborts a transaction. Resolves once the decision is replicated in the coordinator's
   * log. The markers are written afterwards.
   *
   * The error NETWORK_EXCEPTION means that the request arrived on a connection that the producer
   * has since replaced, so it may be a delayed duplicate. The caller must then close that
   * connection instead of responding.
   */
  endTransaction(request: EndRequest, signal: AbortSignal): Promise<ProducerReply> {
    return this.#call({ kind: 'end', request }, signal)
  }

  describe(transactionalId: string, signal: AbortSignal): Promise<Transaction | undefined> {
    return this.#run(
      transactionalId,
      replyTo => ({ kind: 'describe', transactionalId, replyTo }),
      signal,
    )
  }

  /** Lists the transactional ids that this broker coordinates. */
  list(request: ListRequest, signal: AbortSignal): Promise<readonly ListedTransaction[]> {
    return this.runtime.runOnAll(replyTo => ({ kind: 'list', request, replyTo }), signal)
  }

  /** The state machine of each shard that this broker coordinates, by partition. */
  shards(): ReadonlyMap<number, Transactions> {
    return this.runtime.machinesByPartition()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Disposing `runtime` waits for all pending marker writes to end, and disposing `#markers`
    // cancels those writes. So start both together, rather than waiting for `runtime` first.
    await Promise.all([this.runtime[Symbol.asyncDispose](), this.#markers[Symbol.asyncDispose]()])
  }

  async #call(
    call: ProducerCall,
    signal: AbortSignal,
    unusedProducerId?: number,
  ): Promise<ProducerReply> {
    const memory = this.runtime.memory('transactions', ({ usedBytes }) => usedBytes)
    const reply = await this.#run<ProducerReply | 'needsProducerId'>(
      call.request.transactionalId,
      replyTo => ({ ...call, replyTo, unusedProducerId, ...memory }),
      signal,
    )
    if (reply !== 'needsProducerId') return reply
    return this.#call(call, signal, await this.#options.producerIds.next(signal))
  }

  #run<Reply>(
    transactionalId: string,
    make: (replyTo: ReplyTo<Reply>) => TransactionOperation,
    signal: AbortSignal,
  ): Promise<Reply> {
    if (transactionalId === '') {
      const message = 'a transactional id must not be empty'
      return Promise.reject(new KafkaError('INVALID_REQUEST', message))
    }
    return this.runtime.run(transactionalId, make, signal)
  }
}
