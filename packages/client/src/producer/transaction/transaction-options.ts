// Validates the producer options that concern transactions.

import { maxStringBytes } from '@klamm/protocol'
import { invalid } from '../../errors.ts'
import { checkNonEmpty, positiveInt32 } from '../../option-checks.ts'
import type { TransactionVersion } from './core/transaction-machine.ts'

/**
 * A hidden producer option for tests. Set it to 1 to force transaction version 1 on a cluster that
 * supports version 2. KafkaJS and librdkafka use version 1.
 */
export const maxTransactionVersion = Symbol.for('klamm.client.maxTransactionVersion')

/** An option of one transaction, for pipelines: replaces `transactionTimeoutMs` from then on. */
export const changedTimeoutMs = Symbol('changedTimeoutMs')

export interface TransactionSettings {
  readonly transactionalId: string
  readonly timeoutMs: number
  readonly maxVersion: TransactionVersion
}

interface TransactionOptionsInput {
  readonly transactionalId?: string | undefined
  readonly transactionTimeoutMs?: number | undefined
  readonly [maxTransactionVersion]?: TransactionVersion
}

/** Undefined for a producer without transactions. Throws ERR_INVALID_ARGUMENT. */
export function transactionSettingsOf(
  given: TransactionOptionsInput,
): TransactionSettings | undefined {
  const { transactionalId, transactionTimeoutMs: timeoutMs = 60_000 } = given
  if (transactionalId === undefined) return undefined
  checkNonEmpty('transactionalId', transactionalId)
  const { length } = new TextEncoder().encode(transactionalId)
  if (length > maxStringBytes) {
    throw invalid(`transactionalId must have at most ${maxStringBytes} bytes, got ${length}`)
  }
  positiveInt32('transactionTimeoutMs', timeoutMs)
  return { transactionalId, timeoutMs, maxVersion: given[maxTransactionVersion] ?? 2 }
}
