// Validates, combines and applies the `ReplayOptions`. Job threads import this file.

import { types } from 'node:util'
import type { JobStep } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import { mustBe } from '../../option-checks.ts'
import type { ErrorList, ReplayOptions } from '../types/replay-types.ts'

/** `replay` has no effect. */
export const replayOptionNames = ['replay', 'removedSteps', 'errors']
/** The options of a worker that have no effect. */
export const idleWorkerOptionNames = ['continueAfterUndo', 'holdFailedReplays']

/** The key of a `ReplayLink` in the options of a worker, and in the handler of a thread. */
export const replayLink: unique symbol = Symbol.for('klamm.replayLink')

/** What a definition adds to `ReplayOptions`. */
export interface ReplayLink {
  /** For `checkHandler`, which reports a failed replay: that ends the job, and does not hold it. */
  readonly endsFailedReplays?: boolean | undefined
  /** In place of `removedSteps`. */
  changesOf?(jobName: string): ReplayOptions | undefined
  /** Converts the values of a job's steps to JSON values and back. */
  readonly values?:
    | { store(value: unknown, step: string): unknown; restore(stored: unknown): unknown }
    | undefined
}

export type ReplaySettings = ReplayOptions & ReplayLink

const maxKeyLength = 100

/** Throws ERR_INVALID_ARGUMENT. */
export function checkReplayOptions(options: ReplayOptions): void {
  const { removedSteps: names, errors } = options
  const isName = (each: unknown): boolean =>
    (typeof each === 'string' && each !== '') || types.isRegExp(each)
  if (names !== undefined && !(Array.isArray(names) && names.every(isName)))
    throw mustBe('removedSteps', 'an array of step names and regular expressions', names)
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

/** The removed waits that a new one may replace. A signal that a step has followed is used up. */
export function removedWaits(
  { steps, removedSteps }: ReplayOptions & { readonly steps: readonly JobStep[] },
  called: ReadonlyMap<string, unknown>,
): string[] | undefined {
  const isRemoved = matcherOf(removedSteps)
  if (isRemoved === undefined) return undefined
  const followed = new Set(steps.map(({ after }) => after))
  return steps
    .filter(({ kind, name }) => kind === 'event' && isRemoved(name) && !called.has(name))
    .filter(({ order }) => order === undefined || !followed.has(order))
    .map(({ name }) => name)
}
