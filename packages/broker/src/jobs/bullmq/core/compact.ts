// The short form of the fields that most BullMQ jobs have, at the end of the job's row. It is
// faster to write and read than JSON.

import type { FieldReader, Fields } from '../../table/core/fields.ts'
import type { BullmqExtras, BullmqFields } from './fields.ts'

const common: ReadonlySet<string> = new Set<keyof BullmqFields>([
  'options',
  'timestamp',
  'delay',
  'started',
  'lock',
  'processedOn',
])

/** Undefined if the job has more than the short form holds. Times count from `addedAt`. */
export function compactOf(extras: BullmqExtras, addedAt: number): Fields | undefined {
  const fields = extras.bullmq
  if (!fields?.options) return undefined
  for (const name in extras) {
    if (name !== 'bullmq' && extras[name as 'bullmq'] !== undefined) return undefined
  }
  for (const name in fields) {
    if (fields[name as keyof BullmqFields] !== undefined && !common.has(name)) return undefined
  }
  const { timestamp, delay, started, lock, processedOn } = fields
  // The first integer has a bit for each optional field.
  const integers = [
    (processedOn === undefined ? 0 : 1) + (lock === undefined ? 0 : 2),
    timestamp - addedAt,
    delay,
    started,
  ]
  if (processedOn !== undefined) integers.push(processedOn - addedAt)
  if (lock !== undefined) integers.push(lock[1] - addedAt, lock[2])
  if (!integers.every(each => Number.isInteger(each) && each < 2 ** 48)) return undefined
  return { integers, texts: [fields.options, lock?.[0] ?? ''] }
}

export function readCompact(row: FieldReader, addedAt: number): BullmqExtras {
  const present = row.integer()
  const timestamp = addedAt + row.integer()
  const [delay, started] = [row.integer(), row.integer()]
  const processedOn = present & 1 ? addedAt + row.integer() : undefined
  const sinceMs = present & 2 ? addedAt + row.integer() : undefined
  const ms = present & 2 ? row.integer() : 0
  const [options, token] = [row.text(), row.text()]
  const lock = sinceMs === undefined ? undefined : ([token, sinceMs, ms] as const)
  return { bullmq: { options, timestamp, delay, started, lock, processedOn } }
}
