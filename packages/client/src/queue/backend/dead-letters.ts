// The public `DeadLetters` class. It validates arguments and delegates to the queue's backend.

import { invalid } from '../../errors.ts'
import { checkOptions, formatValue } from '../../option-checks.ts'
import { limitOf } from '../options/options.ts'
import type { DeadLetter, ListOptions } from '../types/types.ts'

/** Which dead letters to redrive or remove: those with the given ids, or all. */
export type DeadLetterSelection = { readonly ids: readonly string[] } | { readonly all: true }

/** Undefined selects all dead letters. */
export type SelectedIds = ReadonlySet<string> | undefined

export interface DeadLetterSource<Data> {
  list(limit: number): Promise<DeadLetter<Data>[]>
  redrive(ids: SelectedIds): Promise<number>
  remove(ids: SelectedIds): Promise<number>
}

/** The jobs of a queue that have failed permanently. */
export class DeadLetters<Data = unknown> {
  readonly #source: DeadLetterSource<Data>

  /** Do not call this directly; use `queue.deadLetters`. */
  constructor(source: DeadLetterSource<Data>) {
    this.#source = source
  }

  /** Returns the oldest dead letters, leaving out those that were redriven or removed. */
  async list(options: ListOptions = {}): Promise<DeadLetter<Data>[]> {
    return await this.#source.list(limitOf('deadLetters.list', options))
  }

  /**
   * Adds dead letters to the queue again, with their id, key and priority, and with their attempts
   * reset. Resolves with the number of jobs that this call added: each dead letter is added only
   * once, even by concurrent or repeated calls.
   */
  async redrive(which: DeadLetterSelection): Promise<number> {
    checkOptions('deadLetters.redrive', which as object)
    return await this.#source.redrive(selectedIds(which))
  }

  /** Discards the selected dead letters, and resolves with the number discarded. */
  async remove(which: DeadLetterSelection): Promise<number> {
    checkOptions('deadLetters.remove', which as object)
    return await this.#source.remove(selectedIds(which))
  }
}

function selectedIds(which: DeadLetterSelection): SelectedIds {
  const { ids, all } = (which ?? {}) as { ids?: unknown; all?: unknown }
  if (all === true && ids === undefined) return undefined
  if (!all && Array.isArray(ids) && ids.every(id => typeof id === 'string')) return new Set(ids)
  throw invalid(
    `select dead letters with { ids: [...] } or { all: true }, got ${formatValue(which)}`,
  )
}
