// A store's rows as a replay of its committed log gives them, with its own reader of their format.

import { type JobState, type JobStep, jobStates } from '@klamm/protocol/jobs'
import type { Ending } from './model.ts'

const { byteLength } = Buffer

export interface JobRow {
  readonly id: string
  readonly state: JobState
  readonly at: number
  readonly attemptsMade: number
  readonly start: number
  /** The last start whose worker has reported an outcome. */
  readonly settled: number
  readonly length: number
  readonly version: number
}

export interface MetaRow {
  readonly counts: Record<JobState, number>
  readonly totals: Record<string, number>
  readonly retrying: number
  readonly outbox: number
  readonly schedulers: number
  readonly historyLength: number
  readonly referencedBytes?: number
  readonly completeFrom: number
}

/** The first letter of the keys of each state's list. */
export const listKinds: Readonly<Record<JobState, string>> = {
  ...{ waiting: 'w', active: 'a', delayed: 'd', blocked: 'b', suspended: 'u' },
  ...{ completed: 'c', dead: 'x', cancelled: 'k' },
}

/** The job number that follows the first letter of a key. */
export function numberIn(key: string): number {
  return [...key.slice(1, 9)].reduce((sum, digit) => sum * 64 + digit.charCodeAt(0) - 48, 0)
}

function keyOf(kind: string, number: number, rest = ''): string {
  const low = String.fromCharCode(
    48 + (number >> 12),
    48 + ((number >> 6) & 63),
    48 + (number & 63),
  )
  return `${kind}00000${low}${rest}`
}

function integerOf(text: string): number {
  const zigzag = [...text].reduceRight(
    (sum, digit) => sum * 32 + ((digit.charCodeAt(0) - 48) % 32),
    0,
  )
  return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
}

function referenceIn(row: string): { offset: number; bytes: number } | undefined {
  const [, offset, length] = /^@(\d+),(\d+)/.exec(row) ?? []
  return offset === undefined ? undefined : { offset: +offset, bytes: (3 * Number(length)) >> 2 }
}

export function* changesOf(text: string): Generator<readonly [key: string, value: string]> {
  const lines = text.split('\n')
  for (let i = 0; i + 1 < lines.length; i += 2) yield [lines[i] ?? '', lines[i + 1] ?? '']
}

export class StoredRows {
  readonly all = new Map<string, string>()
  /** The size of all keys and values. */
  length = 0
  /** The values of the records that the store has appended, as base64, by offset. */
  readonly records = new Map<number, string | undefined>()
  /** The offset that each row with a reference names, and the size of all their data. */
  readonly references = new Map<string, number>()
  referencedBytes = 0
  readonly #counts = new Map<string, number>()

  /** Returns false if the row was already so. */
  apply(key: string, value: string): boolean {
    const before = this.all.get(key) ?? ''
    if (before === value) return false
    const step = Number(value !== '') - Number(before !== '')
    if (value === '') this.all.delete(key)
    else this.all.set(key, value)
    this.#counts.set(key.charAt(0), this.countOf(key.charAt(0)) + step)
    this.length += byteLength(value) - byteLength(before) + step * byteLength(key)
    if (key[0] !== 'p') return true
    const [old, reference] = [referenceIn(before), referenceIn(value)]
    this.referencedBytes += (reference?.bytes ?? 0) - (old?.bytes ?? 0)
    if (reference === undefined) this.references.delete(key)
    else this.references.set(key, reference.offset)
    return true
  }

  countOf(kind: string): number {
    return this.#counts.get(kind) ?? 0
  }

  get meta(): MetaRow | undefined {
    return this.#json('M')
  }

  job(number: number): JobRow | undefined {
    const row = this.all.get(keyOf('j', number))
    if (row === undefined) return undefined
    const [, integers = '', id = ''] = /^((?:[P-o]*[0-O]){14})([^\t]*)/.exec(row) ?? []
    const fields = (integers.match(/[P-o]*[0-O]/g) ?? []).map(integerOf)
    const field = (index: number): number => fields[index] as number
    return {
      id: id[0] === '"' ? (JSON.parse(id) as string) : id,
      ...{ state: jobStates[field(1)] as JobState, at: field(0) + field(3) },
      ...{ attemptsMade: field(7), start: field(8), settled: field(10), length: field(12) },
      version: Number(/version\\?":(\d+)/.exec(row)?.[1] ?? 0),
    }
  }

  data(number: number): string | null | undefined {
    const text = this.all.get(keyOf('p', number))
    const reference = referenceIn(text ?? '')
    if (reference !== undefined) return this.records.get(reference.offset)
    return text?.[0] === '{' ? (JSON.parse(text) as { data: string | null }).data : text?.slice(1)
  }

  result(number: number): string | undefined {
    return this.all.get(keyOf('r', number))?.slice(1)
  }

  worker(number: number): string | undefined {
    return this.#json<string[]>(keyOf('a', number))?.[0]
  }

  step(number: number, name: string): JobStep | undefined {
    return this.#json(keyOf('n', number, `s${JSON.stringify(name)}`))
  }

  dependency(number: number, ref: string): Partial<Ending> | undefined {
    return this.#json(keyOf('n', number, `d${JSON.stringify(ref)}`))
  }

  #json<T>(key: string): T | undefined {
    const text = this.all.get(key)
    return text === undefined ? undefined : (JSON.parse(text) as T)
  }
}
