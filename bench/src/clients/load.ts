// The loads (combinations of record size and codec) and their records, which a seed makes identical
// in every process.

import { Buffer } from 'node:buffer'
import { type Random, seededRandom } from '@klamm/base'

export type Codec = 'none' | 'lz4'

/** One load; every client runs the same. */
export type Load = ProduceLoad | ConsumeLoad

interface Cell {
  /** Unique; part of the topics' names. */
  readonly name: string
  readonly codec: Codec
  /** Bytes of one value. */
  readonly valueBytes: number
  /** Records per run. */
  readonly records: number
}

export interface ProduceLoad extends Cell {
  readonly kind: 'produce'
  readonly recordsPerSend: number
  /** The number of sends kept in flight. */
  readonly sendsAtOnce: number
}

export interface ConsumeLoad extends Cell {
  readonly kind: 'consume'
}

export const partitions = 3

const codecs: readonly Codec[] = ['none', 'lz4']

/** Each run moves tens of MB, so that its start and end are negligible. */
const sizes = [
  { valueBytes: 100, records: 100_000, recordsPerSend: 1_000 },
  { valueBytes: 1_024, records: 30_000, recordsPerSend: 100 },
  { valueBytes: 10_240, records: 4_000, recordsPerSend: 10 },
] as const

export const loads: readonly Load[] = [
  ...sizes.flatMap(({ valueBytes, records, recordsPerSend }) =>
    codecs.map((codec): Load => {
      const name = `produce-${valueBytes}-${codec}`
      return { kind: 'produce', name, codec, valueBytes, records, recordsPerSend, sendsAtOnce: 10 }
    }),
  ),
  produceOneByOne(500, 5_000),
  produceOneByOne(1, 1_000),
  ...sizes.flatMap(({ valueBytes, records }) =>
    codecs.map((codec): Load => {
      const name = `consume-${valueBytes}-${codec}`
      return { kind: 'consume', name, codec, valueBytes, records }
    }),
  ),
]

/** One record per send, as in a service that handles requests. */
function produceOneByOne(sendsAtOnce: number, records: number): Load {
  const name = `produce-single-${sendsAtOnce}`
  const size = { valueBytes: 100, records, recordsPerSend: 1 }
  return { kind: 'produce', name, codec: 'none', ...size, sendsAtOnce }
}

export interface BenchRecord {
  readonly key: Buffer
  readonly value: Buffer
}

const words = 'order customer item total paid shipped street city zone north price tax note'.split(
  ' ',
)

/** Distinct JSON-like text, which lz4 compresses to about half. */
export function benchRecords(count: number, valueBytes: number): BenchRecord[] {
  const random = seededRandom('bench')
  return Array.from({ length: count }, () => ({
    key: Buffer.from(`user-${random.below(100_000)}`),
    value: Buffer.from(text(random, valueBytes)),
  }))
}

function text(random: Random, length: number): string {
  let made = `{"id":"${random.u32().toString(16)}"`
  while (made.length < length) made += `,"${random.pick(words)}":"${random.u32().toString(36)}"`
  return made.slice(0, length)
}
