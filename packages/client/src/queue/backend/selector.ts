// Lists, counts and changes the jobs that match a filter, for the console and the command line.
// Each call does a bounded amount of work. All that the next call needs is in a cursor, so any
// process can make it.

import { Buffer } from 'node:buffer'
import type { ErrorGroup } from '@klamm/protocol/job-errors'
import { type JobAction, type JobQueries, jobLimits, jobStates } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import { checkOneOf, formatValue } from '../../option-checks.ts'
import { checkLabel } from '../options/options.ts'
import type { JobInfo, JobState } from '../types/lookup-types.ts'

/** A job must meet all of them. */
export interface Criteria {
  readonly name?: string | undefined
  readonly group?: string | undefined
  readonly search?: string | undefined
  /** The id of an `ErrorGroup`. */
  readonly error?: string | undefined
  /** Only these jobs, by the `ref` of a listing. */
  readonly refs?: readonly string[] | undefined
  /** From a count. Leaves out the jobs that have arrived since that began. */
  readonly snapshot?: string | undefined
}

export interface Selection extends Criteria {
  readonly states: readonly JobState[]
}

export interface Listing extends Criteria {
  readonly state?: JobState | undefined
  readonly order?: 'newest' | 'oldest' | undefined
  readonly limit: number
  readonly cursor?: string | undefined
  readonly withSteps?: boolean | undefined
}

export interface SelectedPage<Data, Result> {
  /** Unlike its id, a `ref` names one job. Missing below `klamm.version` 5. */
  readonly jobs: readonly (JobInfo<Data, Result> & {
    readonly ref?: string | undefined
    readonly bullmqOptions?: string
    readonly steps?: JobQueries['list'][1]['items'][number]['steps']
  })[]
  readonly cursor: string | undefined
}

export interface JobTally {
  readonly counts: Readonly<Partial<Record<JobState, number>>>
  readonly errors: readonly ErrorGroup[]
  readonly needed?: JobQueries['count'][1]['needed']
}

export interface CountStep {
  /** To be added up. */
  readonly tallies: readonly JobTally[]
  readonly snapshot: string
  readonly cursor: string | undefined
}

export interface ChangeStep {
  readonly done: number
  readonly failed: number
  /** Why the first of those has failed. */
  readonly reason?: string | undefined
  readonly cursor: string | undefined
  /** A request has failed, and may have changed jobs that are not counted here. */
  readonly error?: unknown
}

export interface JobSelector<Data, Result> {
  list(listing: Listing): Promise<SelectedPage<Data, Result>>
  /** With a cursor, the selection must have the snapshot of the first step. */
  count(selection: Selection, byError: boolean, cursor: string | undefined): Promise<CountStep>
  change(
    action: JobAction,
    selection: Selection & { readonly snapshot: string },
    cursor: string | undefined,
  ): Promise<ChangeStep>
}

/** An empty text is refused, because an unset shell variable must not select every job. */
export function checkCriteria(criteria: Criteria & Partial<Selection>): void {
  const { states = [], error, refs = [] } = criteria
  for (const state of states) checkOneOf('state', state, jobStates)
  // A record of another producer may be a job without a name.
  if (criteria.name) checkLabel('name', criteria.name)
  for (const name of ['group', 'search'] as const) {
    if (criteria[name] !== undefined) checkLabel(name, criteria[name])
  }
  if (error !== undefined && !/^[\da-f]{12}$/.test(error)) {
    throw invalid(`error must be the id of a group of errors, got ${formatValue(error)}`)
  }
  const wrong = refs.find(ref => !/^(?:t|\d{1,9}):\d{1,14}$/.test(ref))
  if (wrong !== undefined) throw invalid(`refs must be from a listing, got ${formatValue(wrong)}`)
  if (refs.length > jobLimits.items) {
    throw invalid(`at most ${jobLimits.items} jobs can be chosen one by one, got ${refs.length}`)
  }
}

/** `place` is a partition of a store, or `t` for a record of a topic, whose offset is `number`. */
export function refOf(place: number | 't', number: number): string {
  return `${place}:${number}`
}

export function numbersIn(refs: Criteria['refs'], place: number | 't'): number[] | undefined {
  const prefix = `${place}:`
  return refs?.filter(ref => ref.startsWith(prefix)).map(ref => Number(ref.slice(prefix.length)))
}

export function packed(value: unknown): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}

export function unpacked<T>(what: string, text: string, isValid: (value: T) => boolean): T {
  try {
    const value = JSON.parse(Buffer.from(text, 'base64url').toString()) as T
    if (isValid(value)) return value
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error
  }
  throw invalid(`${what} must be that of an earlier page, got ${formatValue(text)}`)
}
