// Validates producer options and applies their defaults.

import type { Random } from '@klamm/base'
import { type CompressionName, compressionNames } from '@klamm/protocol'
import { invalid } from '../errors.ts'
import { integerAtLeast, mustBe } from '../option-checks.ts'
import type { Acks, BatchSettings } from './accumulator/batch.ts'
import type { MoveRules } from './accumulator/moving.ts'
import type { SendSettings } from './messages.ts'
import { partitionerNamed } from './partitioners/named.ts'
import type { Partitioner } from './partitioners/partitioner.ts'
import type { ProducerOptions } from './producer-options.ts'
import type { SendCall } from './send-call.ts'
import {
  type TransactionSettings,
  transactionSettingsOf,
} from './transaction/transaction-options.ts'

export interface ResolvedProducerOptions {
  readonly settings: BatchSettings
  readonly isIdempotent: boolean
  readonly lingerMs: number
  readonly lingersWhenIdle: boolean
  readonly batchBytes: number
  readonly maxBufferedBytes: number
  readonly onFull: 'wait' | 'throw'
  readonly deliveryTimeoutMs: number
  readonly maxInFlight: number
  readonly partitioner: Partitioner
  readonly moves: MoveRules<SendCall> | undefined
  readonly allowAutoTopicCreation: boolean
  readonly transactions: TransactionSettings | undefined
}

/** How many batches of a producer a broker remembers per partition (KIP-98). */
const maxIdempotentInFlight = 5

/**
 * How many bytes of keyless records go to one partition before the partitioner switches to another.
 * This is enough for an efficient batch.
 */
const stickyRunBytes = 64 * 1024

/** Throws ERR_INVALID_ARGUMENT if an option is invalid. */
export function resolveProducerOptions<K, V>(
  options: ProducerOptions<K, V>,
  random: Random,
): ResolvedProducerOptions {
  const acks = acksOf(options.acks ?? 'all')
  const isIdempotent = options.idempotent ?? acks === 'all'
  if (isIdempotent && acks !== 'all') {
    throw invalid(`acks must be 'all' when idempotence is enabled, got ${acks}`)
  }
  const transactions = transactionSettingsOf(options)
  if (transactions !== undefined && !isIdempotent) {
    const given = acks === 'all' ? 'idempotent: false' : `acks: ${acks}`
    throw invalid(
      `a producer with a transactionalId must be idempotent with acks 'all', got ${given}`,
    )
  }
  const maxInFlight = integerAtLeast('maxInFlight', options.maxInFlight ?? 5, 1)
  if (isIdempotent && maxInFlight > maxIdempotentInFlight) {
    throw invalid(
      `maxInFlight must be at most ${maxIdempotentInFlight} when idempotence is enabled, ` +
        `got ${maxInFlight}`,
    )
  }
  const batchBytes = integerAtLeast('batchBytes', options.batchBytes ?? 1024 * 1024, 1)
  const { onFull = 'wait' } = options
  if (onFull !== 'wait' && onFull !== 'throw') {
    throw invalid(`onFull must be 'wait' or 'throw', got ${String(onFull)}`)
  }
  return {
    settings: { acks, compression: compressionOf(options.compression ?? 'none') },
    isIdempotent,
    lingerMs: milliseconds('lingerMs', options.lingerMs ?? 5, 0),
    lingersWhenIdle: options.lingerMs !== undefined,
    batchBytes,
    maxBufferedBytes: integerAtLeast(
      'maxBufferedBytes',
      options.maxBufferedBytes ?? 64 * 1024 * 1024,
      1,
    ),
    onFull,
    deliveryTimeoutMs: milliseconds('deliveryTimeoutMs', options.deliveryTimeoutMs ?? 120_000, 1),
    maxInFlight,
    partitioner: partitionerOf(options.partitioner, Math.min(batchBytes, stickyRunBytes), random),
    moves: movesOf(options),
    allowAutoTopicCreation: options.allowAutoTopicCreation ?? true,
    transactions,
  }
}

/** Merges the overrides passed to one `send()` with the producer's settings. */
export function settingsOf(call: SendSettings, own: BatchSettings): BatchSettings {
  if (call.acks === undefined && call.compression === undefined) return own
  return {
    acks: call.acks === undefined ? own.acks : acksOf(call.acks),
    compression: call.compression === undefined ? own.compression : compressionOf(call.compression),
  }
}

/**
 * A custom partitioner may have chosen by the value. A transaction cannot skip a sequence number,
 * which a moved batch leaves unused.
 */
function movesOf<K, V>(options: ProducerOptions<K, V>): MoveRules<SendCall> | undefined {
  const isBuiltIn = typeof (options.partitioner ?? 'murmur2') === 'string'
  if (!isBuiltIn || options.transactionalId !== undefined) return undefined
  const mayReorder = options.allowKeylessReordering === true
  return { mayMove: (call, index) => call.isUnbound(index), mayReorder }
}

function acksOf(acks: Acks | -1): Acks {
  if (acks === -1) return 'all'
  if (acks === 'all' || acks === 1 || acks === 0) return acks
  throw invalid(`acks must be 'all' (-1), 1 or 0, got ${String(acks)}`)
}

function compressionOf(name: CompressionName): CompressionName {
  if (compressionNames.includes(name)) return name
  throw invalid(`compression must be one of ${compressionNames.join(', ')}, got ${String(name)}`)
}

function partitionerOf(
  given: ProducerOptions<never, never>['partitioner'],
  runBytes: number,
  random: Random,
): Partitioner {
  if (typeof given === 'function') return { partition: given }
  if (typeof given === 'object' && typeof given.partition === 'function') return given
  const name = given ?? 'murmur2'
  const named = typeof name === 'string' ? partitionerNamed(name, runBytes, random) : undefined
  if (named !== undefined) return named
  throw invalid(
    `partitioner must be murmur2, sticky, roundRobin, kafkajsLegacy or a custom partitioner, got ${String(name)}`,
  )
}

function milliseconds(name: string, value: number, least: number): number {
  if (typeof value === 'number' && value >= least) return value
  throw mustBe(name, `a number, at least ${least} ms`, value)
}
