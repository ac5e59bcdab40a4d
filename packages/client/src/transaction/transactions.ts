// The transactions of one producer: begins them one at a time, runs callbacks in them, and ends
// the last one when the producer closes.

import { present } from '@klamm/base'
import { invalid, type KafkaError } from '../errors.ts'
import { unlessAborted } from '../network/with-timeout.ts'
import {
  OpenTransaction,
  type TransactionHost,
  type TransactionOptions,
  type TransactionScope,
} from './transaction.ts'

export class Transactions<K, V> {
  readonly #host: TransactionHost<K, V>
  #latest: OpenTransaction<K, V> | undefined
  #closed: KafkaError | undefined

  constructor(host: TransactionHost<K, V>) {
    this.#host = host
  }

  async begin({ signal }: TransactionOptions): Promise<OpenTransaction<K, V>> {
    const { driver, timeoutMs } = this.#host
    let opened: OpenTransaction<K, V> | undefined
    await driver.begin(timeoutMs, signal, () => {
      if (this.#closed !== undefined) throw this.#closed
      opened = new OpenTransaction(this.#host, signal)
      this.#latest = opened
      return opened.onOutcome
    })
    return present(opened, '`begin` did not open a transaction')
  }

  async run<T>(
    work: (transaction: TransactionScope<K, V>) => T | PromiseLike<T>,
    options: TransactionOptions,
  ): Promise<T> {
    if (typeof work !== 'function') {
      throw invalid('transaction() requires a function; to commit manually, use beginTransaction()')
    }
    const transaction = await this.begin(options)
    let result: T
    try {
      result = await unlessAborted((async () => work(transaction))(), options.signal)
    } catch (error) {
      throw await transaction.abortFor(error)
    }
    await transaction.commit()
    return result
  }

  /**
   * Aborts the open transaction. If its commit has already started, waits for the commit instead.
   * Rejects when `signal` aborts.
   */
  async close(closed: KafkaError, signal: AbortSignal): Promise<void> {
    this.#closed = closed
    if (this.#latest === undefined) return
    this.#latest.interrupt(closed)
    await unlessAborted(this.#latest.decided, signal)
    await this.#host.driver.whenEnded(undefined, signal)
  }
}
