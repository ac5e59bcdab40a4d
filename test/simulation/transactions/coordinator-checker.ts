// Compares the committed records of `__transaction_state` with the committed logs of the other
// partitions.
//
// TXN-7 all state transitions are legal, Prepare precedes every marker, and Complete follows them
// TXN-6 a transaction writes only to partitions that its coordinator has recorded

import type { BatchHeader } from '@klamm/protocol'
import { transactionCodec } from '../../../packages/broker/src/coordinator/transaction/transaction-codec.ts'
import { demand } from '../violation.ts'
import type { Outcome } from './transaction-ghost.ts'

/** The state of a partition that this checker needs. */
export interface KnownPartition {
  /** Whether a leader that stopped may have committed batches that the checker has not read. */
  readonly hasUnseen: boolean
  readonly transactions: { isOpen(producerId: number): boolean }
}

interface LoggedTransaction {
  readonly producerId: number
  readonly state: string
  /** Each in the form `topic-index`. */
  readonly partitions: readonly string[]
}

const idle = ['Empty', 'CompleteCommit', 'CompleteAbort']

/** The other states that may precede each state. A new transactional id counts as Empty. */
const predecessors: Readonly<Record<string, readonly string[]>> = {
  Empty: idle,
  Ongoing: idle,
  PrepareCommit: ['Ongoing'],
  PrepareAbort: ['Ongoing'],
  CompleteCommit: ['PrepareCommit'],
  // Under transactions v2, a producer may abort without a transaction.
  CompleteAbort: ['PrepareAbort', ...idle],
}

export class CoordinatorChecker {
  /** By topic and index. */
  readonly #partitions = new Map<string, KnownPartition>()
  readonly #statePartitions: KnownPartition[] = []
  /** By transactional id. */
  readonly #latest = new Map<string, LoggedTransaction>()

  watch(name: string, partition: KnownPartition): void {
    this.#partitions.set(name, partition)
    if (isTransactionState(name)) this.#statePartitions.push(partition)
  }

  /** Whether every transaction is complete. */
  get isIdle(): boolean {
    return [...this.#latest.values()].every(({ state }) => idle.includes(state))
  }

  /** Processes the next committed batch of any partition. */
  committed(partitionName: string, batch: Uint8Array): void {
    if (!isTransactionState(partitionName)) return
    for (const { transactionalId: id, transaction: next } of transactionCodec.decodeBatch(batch)) {
      const before = this.#latest.get(id)
      const from = before?.state ?? 'Empty'
      const to = next?.state ?? 'Empty'
      demand(
        'TXN-7',
        from === to || predecessors[to]?.includes(from) === true,
        () => `${id}: ${to} after ${from}`,
      )
      if (next === undefined) this.#latest.delete(id)
      else {
        const partitions = [...next.partitions].flatMap(([topic, indexes]) =>
          [...indexes].map(index => `${topic}-${index}`),
        )
        this.#latest.set(id, { producerId: next.producerId, state: to, partitions })
      }
      if (before === undefined || !idle.includes(to)) continue
      for (const name of before.partitions) {
        const partition = this.#partitions.get(name)
        if (partition === undefined || partition.hasUnseen) continue
        demand('TXN-7', !partition.transactions.isOpen(before.producerId), () => {
          return `${id} is ${to} before its marker in ${name} is committed`
        })
      }
    }
  }

  dataCommitted(name: string, { producerId, baseOffset }: BatchHeader): void {
    demand('TXN-6', this.#isInDoubt || this.#covering(name, producerId) !== undefined, () => {
      return `${name} at ${baseOffset}: no transaction of producer ${producerId} has this partition`
    })
  }

  /** Checks a committed marker that ends a transaction with records in the partition. */
  markerCommitted(name: string, producerId: number, outcome: Outcome): void {
    const state = this.#covering(name, producerId)?.state
    const expected = outcome === 'commit' ? 'PrepareCommit' : 'PrepareAbort'
    demand('TXN-7', this.#isInDoubt || state === expected, () => {
      return `${name} has the ${outcome} marker of producer ${producerId}, whose state is ${state}`
    })
  }

  get #isInDoubt(): boolean {
    return this.#statePartitions.some(({ hasUnseen }) => hasUnseen)
  }

  #covering(name: string, producerId: number): LoggedTransaction | undefined {
    return [...this.#latest.values()].find(transaction => {
      return transaction.producerId === producerId && transaction.partitions.includes(name)
    })
  }
}

function isTransactionState(partitionName: string): boolean {
  return partitionName.startsWith('__transaction_state-')
}
