// The transactions and the copied partitions of a history. Their rules span partitions, and can be
// checked only when those have been read to the end.

import type { SentRun } from './event.ts'
import type { PartitionLog } from './partition-log.ts'
import type { Findings } from './rules.ts'

export interface RecordedTransaction {
  readonly sends: readonly SentRun[]
  /** `info` until the producer learns the outcome. */
  outcome: 'ok' | 'fail' | 'info'
}

export class TransactionLog {
  readonly #findings: Findings
  readonly #partition: (name: string) => PartitionLog
  readonly #transactions: RecordedTransaction[] = []
  readonly #copies: { readonly from: string; readonly to: string }[] = []

  constructor(findings: Findings, partition: (name: string) => PartitionLog) {
    this.#findings = findings
    this.#partition = partition
  }

  begin(sends: readonly SentRun[]): RecordedTransaction {
    const transaction: RecordedTransaction = { sends, outcome: 'info' }
    this.#transactions.push(transaction)
    return transaction
  }

  copies(from: string, to: string): void {
    this.#copies.push({ from, to })
    this.#partition(to).isCopy = true
  }

  end(): void {
    for (const transaction of this.#transactions) this.#checkTransaction(transaction)
    for (const { from, to } of this.#copies) this.#checkCopy(from, to)
  }

  /** Reads of an aborted transaction's records are reported by `PartitionLog` instead. */
  #checkTransaction({ sends, outcome }: RecordedTransaction): void {
    if (outcome === 'fail') return
    let read: string | undefined
    let missing: { partition: string; value: number } | undefined
    for (const [partition, first, count] of sends) {
      const log = this.#partition(partition)
      for (let value = first; value < first + count; value++) {
        if (log.wasRead(value)) read ??= `${value} in ${partition}`
        else if (log.isFullyRead) missing ??= { partition, value }
      }
    }
    if (missing === undefined) return
    const { partition, value } = missing
    if (read !== undefined) {
      const what = `${value} is missing, and ${read} of the same transaction was read`
      this.#findings.add('torn-transaction', partition, what, { values: [value] })
    } else if (outcome === 'ok') {
      const what = `the transaction of ${value} was committed, and none of it was read`
      this.#findings.add('lost-transaction', partition, what, { values: [value] })
    }
  }

  #checkCopy(from: string, to: string): void {
    const [source, copy] = [this.#partition(from), this.#partition(to)]
    if (!source.isFullyRead || !copy.isFullyRead) return
    const [inputs, outputs] = [source.readValues(), copy.readValues()]
    for (let index = 0; ; index++) {
      const [input, output] = [inputs.next().value, outputs.next().value]
      if (input === undefined && output === undefined) return
      if (input === output) continue
      const what = `record ${index} is ${output ?? 'missing'}, and that of ${from} is ${input ?? 'missing'}`
      const values = [input, output].filter(value => value !== undefined)
      this.#findings.add('inexact-copy', to, what, { values })
      return
    }
  }
}
