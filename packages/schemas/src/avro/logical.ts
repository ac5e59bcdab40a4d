// Avro's logical types: which are valid, and how a value of one becomes a value of another.

import { exactInteger } from '../json-text.ts'
import { limits } from '../limits.ts'
import type { Position } from '../values.ts'
import { decimalBytes, decimalText, parseDecimal, rescaled, unscaledOf } from './decimals.ts'
import type { AvroType } from './types.ts'

export interface Decimal {
  readonly kind: 'decimal'
  readonly name: string
  readonly precision: number
  readonly scale: number
}

export interface Temporal {
  readonly kind: 'date' | 'time' | 'timestamp' | 'local-timestamp'
  readonly name: string
  readonly unitNs: bigint
}

export type Logical = Decimal | Temporal | { readonly kind: 'uuid'; readonly name: string }

export const dayNs = 86_400_000_000_000n

const temporals = new Map<string, Temporal>(
  (
    [
      ['int', 'date', 'date', dayNs],
      ['int', 'time', 'time-millis', 1_000_000n],
      ['long', 'time', 'time-micros', 1_000n],
      ['long', 'timestamp', 'timestamp-millis', 1_000_000n],
      ['long', 'timestamp', 'timestamp-micros', 1_000n],
      ['long', 'timestamp', 'timestamp-nanos', 1n],
      ['long', 'local-timestamp', 'local-timestamp-millis', 1_000_000n],
      ['long', 'local-timestamp', 'local-timestamp-micros', 1_000n],
      ['long', 'local-timestamp', 'local-timestamp-nanos', 1n],
    ] as const
  ).map(([base, kind, name, unitNs]) => [`${base} ${name}`, { kind, name, unitNs }]),
)

/** Undefined also for an unknown or invalid one, which the specification says to ignore. */
export function logicalOf(type: AvroType): Logical | undefined {
  if (type.kind === 'union' || typeof type.properties.logicalType !== 'string') return undefined
  const { logicalType, precision, scale = 0 } = type.properties
  if (logicalType === 'uuid') {
    const fits = type.kind === 'string' || (type.kind === 'fixed' && type.size === 16)
    return fits ? { kind: 'uuid', name: 'uuid' } : undefined
  }
  if (logicalType !== 'decimal') return temporals.get(`${type.kind} ${logicalType}`)
  const size = type.kind === 'fixed' ? type.size : type.kind === 'bytes' ? 1 : 0
  if (size === 0 || size > limits.decimalDigits) return undefined
  if (!isCount(precision) || !isCount(scale) || precision === 0) return undefined
  if (scale > Math.min(precision, limits.decimalDigits)) return undefined
  return { kind: 'decimal', name: `decimal(${precision}, ${scale})`, precision, scale }
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0
}

export function logicalName(type: AvroType): string {
  return logicalOf(type)?.name ?? type.kind
}

/**
 * Whether the same bytes mean something else to the reader. Adding or removing a logical type only
 * says what the values have always meant, except between a decimal and a string.
 */
export function changesMeaning(reader: AvroType, writer: AvroType): boolean {
  const [wanted, written] = [logicalOf(reader), logicalOf(writer)]
  if (wanted?.kind === 'decimal' && written?.kind === 'decimal')
    return wanted.scale !== written.scale
  if (wanted?.kind === 'decimal') return writer.kind === 'string' || written !== undefined
  if (written?.kind === 'decimal') return reader.kind === 'string' || wanted !== undefined
  return wanted !== undefined && written !== undefined && wanted.name !== written.name
}

/**
 * `value` is of the writer's type, and `changesMeaning` holds. A time is rounded down to a coarser
 * unit, and one without a zone counts as UTC. A decimal is never rounded.
 */
export function converted(
  reader: AvroType,
  writer: AvroType,
  value: unknown,
  at: Position,
): unknown {
  const [wanted, written] = [logicalOf(reader), logicalOf(writer)]
  const refusal = (what: string): Error =>
    at.error(`it was written as ${what}, which the reader's ${logicalName(reader)} cannot hold`)
  if (wanted && written && 'unitNs' in wanted && 'unitNs' in written) {
    if ((wanted.kind === 'time') !== (written.kind === 'time')) throw refusal(written.name)
    const result = floorDivide(BigInt(value as number | bigint) * written.unitNs, wanted.unitNs)
    if (BigInt.asIntN(reader.kind === 'int' ? 32 : 64, result) === result)
      return exactInteger(result)
    throw refusal(`a ${written.name}`)
  }
  const number =
    written?.kind === 'decimal'
      ? { unscaled: unscaledOf(value as Uint8Array, at), scale: written.scale }
      : typeof value === 'string'
        ? parseDecimal(value)
        : undefined
  if (number === undefined) throw refusal(logicalName(writer))
  if (wanted === undefined) return decimalText(number)
  const unscaled = wanted.kind === 'decimal' ? rescaled(number, wanted) : undefined
  const bytes = unscaled === undefined ? undefined : decimalBytes(unscaled, reader)
  if (bytes === undefined) throw refusal(`a ${logicalName(writer)}`)
  return bytes
}

export function floorDivide(value: bigint, divisor: bigint): bigint {
  return value / divisor - (value % divisor < 0n ? 1n : 0n)
}
