// Validates, combines and applies the `ReplayOptions`. Job threads import this file.

import { types } from 'node:util'
import type { JobStep } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import { checkOneOf, mustBe } from '../../option-checks.ts'
import type { ErrorList, ReplayOptions } from '../types/replay-types.ts'
import type { WorkerOptions } from '../types/types.ts'

export const replayOptionNames = ['replay', 'removedSteps', 'addedSteps', 'errors']

/** The key of a `ReplayLink` in the options of a worker, and in the handler of a thread. */
export const replayLink: unique symbol = Symbol.for('klamm.replayLink')

/** What a definition adds to `ReplayOptions`. */
export interface ReplayLink {
  /** See the table in `defaults.ts`. */
  readonly holdsProgrammingErrors?: boolean | undefined
  readonly alwaysPassesContext?: boolean | undefined
  readonly holdsRenamedSteps?: boolean | undefined
  readonly holdsChangedWaits?: boolean | undefined
  /** For `checkHandler`, which reports a failed replay: that ends the job, and does not hold it. */
  readonly endsFailedReplays?: boolean | undefined
  /** In place of `removedSteps` and `addedSteps`. */
  changesOf?(jobName: string): ReplayOptions | undefined
  /** Converts the values of an exact job's steps to JSON values and back. */
  readonly values?:
    | { store(value: unknown, step: string): unknown; restore(stored: unknown): unknown }
    | undefined
}

/** The options of a worker that choose between the behaviours of two releases. */
export const replaySwitchNames = [
  'rejectAfterUndo',
  'continueAfterUndo',
  'holdFailedReplays',
] as const
export type ReplaySwitches = Pick<WorkerOptions, (typeof replaySwitchNames)[number]>

export type ReplaySettings = ReplayOptions & ReplayLink & ReplaySwitches

/** Throws ERR_INVALID_ARGUMENT. */
export function replaySwitchesOf(options: ReplaySwitches): ReplaySwitches {
  for (const name of replaySwitchNames) checkOneOf(name, options[name], [true, false])
  return Object.fromEntries(replaySwitchNames.map(name => [name, options[name]]))
}

const maxKeyLength = 100

/** Throws ERR_INVALID_ARGUMENT. */
export function checkReplayOptions(options: ReplayOptions): void {
  const { replay, errors } = options
  checkOneOf('replay', replay, ['exact'])
  const isName = (each: unknown): boolean =>
    (typeof each === 'string' && each !== '') || types.isRegExp(each)
  for (const option of ['removedSteps', 'addedSteps'] as const) {
    const names = options[option]
    if (names !== undefined && !(Array.isArray(names) && names.every(isName)))
      throw mustBe(option, 'an array of step names and regular expressions', names)
  }
  if (errors === undefined) return
  if (typeof errors !== 'object' || errors === null || Symbol.iterator in errors) {
    throw mustBe('errors', 'an object of classes, such as { Declined }', errors)
  }
  for (const [key, each] of Object.entries(errors)) {
    if (key.length > maxKeyLength)
      throw mustBe('a key of errors', `at most ${maxKeyLength} characters long`, key)
    if (!each?.prototype || typeof each !== 'function')
      throw mustBe(`errors.${key}`, 'a class', each)
  }
}

/** Adds a worker's classes to those of its definition. Throws ERR_INVALID_ARGUMENT. */
export function withErrors(
  defined: ErrorList | undefined,
  errors: ErrorList | undefined,
): ErrorList | undefined {
  checkReplayOptions({ errors })
  for (const [key, each] of Object.entries(defined ?? {})) {
    if (errors === undefined || !Object.hasOwn(errors, key) || errors[key] === each) continue
    throw invalid(`errors.${key} is another class in the definition; give each its own key`)
  }
  return errors === undefined ? defined : { ...defined, ...errors }
}

export function matcherOf(
  list: ReplayOptions['removedSteps'],
): ((name: string) => boolean) | undefined {
  if (!list?.length) return undefined
  // Unlike `test`, `search` does not depend on earlier calls.
  return name =>
    list.some(each => (typeof each === 'string' ? each === name : name.search(each) >= 0))
}

/**
 * The removed waits that a new one may replace. A signal that a step has followed is used up,
 * except for a wait that is inserted before stored steps.
 */
export function removedWaits(
  { steps, removedSteps }: ReplayOptions & { readonly steps: readonly JobStep[] },
  called: ReadonlyMap<string, unknown>,
  isInserted: boolean,
): string[] | undefined {
  const isRemoved = matcherOf(removedSteps)
  if (isRemoved === undefined) return undefined
  const followed = new Set(isInserted ? [] : steps.map(({ after }) => after))
  return steps
    .filter(({ kind, name }) => kind === 'event' && isRemoved(name) && !called.has(name))
    .filter(({ order }) => order === undefined || !followed.has(order))
    .map(({ name }) => name)
}
