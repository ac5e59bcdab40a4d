// What the queue's code and `defineQueue` know of each other. Bundlers and hot reloads duplicate
// modules, so the symbols are global. Job threads import this file, which imports only types.

import type { JobTemplate, QueueOptions, RepeatOptions } from '../types/types.ts'

export const jobLink: unique symbol = Symbol.for('klamm.jobLink')
export const runLink: unique symbol = Symbol.for('klamm.runLink')
export const retire: unique symbol = Symbol.for('klamm.retire')
export const handleOnly: unique symbol = Symbol.for('klamm.handleOnly')
export const declareSchedulers: unique symbol = Symbol.for('klamm.declareSchedulers')
export const isOpen: unique symbol = Symbol.for('klamm.isOpen')

/** A `QueueReference` to a queue that is created if it is missing. Threads can copy it. */
export interface DefinedTarget {
  readonly name: string
  readonly defined: { readonly options: QueueOptions; readonly hasState: boolean }
}

/** The option `schedulers`, by id. `template` validates the data. */
export type DefinedSchedulers = ReadonlyMap<
  string,
  { readonly repeat: RepeatOptions; template(): Promise<JobTemplate> }
>

/** How flows, `step.invoke` and `enqueue` add a job of a definition. */
export interface JobLink {
  readonly name: string
  readonly target: DefinedTarget
  /** Returns the data as plain JSON, or throws ERR_SERIALIZATION. */
  prepare(data: unknown): { readonly queue: DefinedTarget; readonly data: unknown }
  /** The data of `prepare`, once an asynchronous schema has accepted it. */
  checkData(data: unknown): Promise<unknown>
  readResult(stored: unknown): unknown
}

/** What the context of a handler offers to the worker of a definition. */
export interface RunLink {
  readonly undoes: boolean
  abort(type: 'failed', error: Error): void
  /** Called when the run ends, with the error unless the job has completed or will continue. */
  onEnded: ((error: Error | undefined) => void) | undefined
  /** Returns the job to the queue without using an attempt. */
  release(error: Error, delayMs: number): void
  /** What a handler returns in place of a result that cannot be stored. */
  withoutResult(error: Error): unknown
}

export function linkOf(reference: unknown): JobLink | undefined {
  return (reference as { readonly [jobLink]?: JobLink } | undefined)?.[jobLink]
}

export function definedOf(reference: unknown): DefinedTarget['defined'] | undefined {
  return (reference as Partial<DefinedTarget> | undefined)?.defined
}

/**
 * The `queue` from `JobLink.prepare` has this if the schema is asynchronous. It is not copied from
 * a thread, so the job's worker is then the first to validate the data.
 */
export function checkedDataOf(reference: unknown): Promise<unknown> | undefined {
  return (reference as { readonly checkedData?: Promise<unknown> } | undefined)?.checkedData
}
