// What the queue's code and `defineQueue` know of each other. Bundlers and hot reloads duplicate
// modules, so the symbols are global. Job threads import this file, which imports only types.

import { murmur2 } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import type { Serde } from '../../serde/serde.ts'
import type { ErrorList } from '../types/replay-types.ts'
import type { Job, JobContext, JobTemplate, QueueOptions, RepeatOptions } from '../types/types.ts'

export const jobLink: unique symbol = Symbol.for('klamm.jobLink')
export const queueLink: unique symbol = Symbol.for('klamm.queueLink')
export const threadLink: unique symbol = Symbol.for('klamm.threadLink')
export const runLink: unique symbol = Symbol.for('klamm.runLink')
export const failureLink: unique symbol = Symbol.for('klamm.failureLink')
export const retire: unique symbol = Symbol.for('klamm.retire')
export const handleOnly: unique symbol = Symbol.for('klamm.handleOnly')
export const waitForSchema: unique symbol = Symbol.for('klamm.waitForSchema')
export const whenLoaded: unique symbol = Symbol.for('klamm.whenLoaded')
export const whenClosed: unique symbol = Symbol.for('klamm.whenClosed')
/** A method of the serde of a definition's output: returns the stored form that browsers get. */
export const forBrowser: unique symbol = Symbol.for('klamm.forBrowser')

/** A `QueueReference` to a queue that is created if it is missing. Threads can copy it. */
export interface DefinedTarget {
  readonly name: string
  readonly defined: {
    readonly options: QueueOptions
    /** The queue option `build`. A queue that is only a target of jobs is opened without it. */
    readonly build?: string | undefined
    readonly hasState: boolean
    /** Differs for each serializer; see defined-serdes.ts. */
    readonly serializerId?: number | undefined
  }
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
  /** Adds the default options of the job. */
  optionsFor<Given extends object | undefined>(given: Given): Given
  /** A step passes its run and its name. */
  readResult(stored: unknown, run?: RunLink, step?: string): unknown
}

/** That a schema has accepted a value of a job. It is stored as JSON. */
export interface KeptValidation {
  /** A hash of the value, and of what it is. */
  readonly input: string
  /** The stored form of the schema's output, as text. Missing if it equals the input. */
  readonly output?: string | undefined
}

export interface Validations {
  /** Those of the job's earlier runs. */
  readonly stored: readonly KeptValidation[]
  /** For a dry run, which cannot read those: each value counts as accepted by an earlier run. */
  readonly assumesAccepted?: boolean
  /** The function is called only if the job may run again. */
  add(validation: () => KeptValidation): void
  /** Stores the added ones now, if possible. Rejects if the run has lost its job meanwhile. */
  save(): Promise<void>
}

/** What the context of a handler offers to the worker of a definition. */
export interface RunLink {
  readonly undoes: boolean
  /** Undefined if the queue cannot keep any. */
  readonly validations: Validations | undefined
  abort(type: 'failed', error: Error): void
  /** Called when the run ends, with the error unless the job has completed or will continue. */
  onEnded: ((error: Error | undefined) => void) | undefined
  /** Returns the job to the queue without using an attempt. */
  release(error: Error, delayMs: number): void
  /** Whether the error is that of a step which no retry repeats. */
  isFinal?(error: unknown): boolean
  /** What a handler returns in place of a result that cannot be stored. */
  withoutResult(error: Error): unknown
}

/** What the context of a batch handler has in place of a `RunLink`. */
export interface BatchLink {
  readonly clock: Clock
  readonly run: Pick<RunLink, 'onEnded'>
  linkOf(index: number): RunLink
  /** Like an error that the batch handler throws, it does not end a job that may be innocent. */
  failWithOthers(index: number, error: unknown): void
}

/**
 * A worker's option `threadLink`. The values of a definition pass between threads in their stored
 * form, because a copy would lose URLs, Buffers and classes, and the thread applies the schemas.
 */
export interface ThreadLink {
  /** The module's handler must have this name as its `threadLink`. */
  readonly queue: string
  /** The worker's job names. A subscription's handler must have them in its `handleOnly`. */
  readonly names?: readonly string[]
  /** Reads the state in its stored form. */
  readonly state: Serde<unknown>
  toThread(value: unknown): unknown
  fromThread(value: unknown): unknown
}

/** A worker's option `failureLink`: the `onFailure` handler of its definition. */
export interface FailureLink {
  readonly errors: ErrorList | undefined
  call(failed: Failed, context: JobContext): Promise<void>
}

/** What a failure job has of a dead job. */
export interface Failed {
  /** No schema has been applied to its data yet. */
  readonly job: Job
  /** Why the job has no data. */
  readonly undecodable?: Error
  readonly error: Error
  readonly failedAt: number
  /** Whether it may still wait for a build whose schema accepts the data. */
  readonly mayWait: boolean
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

/**
 * The `ClaimJobsBody.build` of a worker with handlers for these names. Subscribers with the same
 * handlers are different builds if they have `declared` something else. So is a worker with an
 * `onFailure` handler.
 */
export function buildOf(names: readonly string[], declared?: object, hasOnFailure = false): number {
  const parts = [
    JSON.stringify(names.toSorted()),
    JSON.stringify(declared),
    hasOnFailure ? '!' : '',
  ]
  const text = parts.join('')
  return murmur2(new TextEncoder().encode(text)) >>> 0
}
