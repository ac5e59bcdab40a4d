// Validates and combines the options `replay`, `removedSteps` and `errors`. Job threads import this
// file.

import { types } from 'node:util'
import { invalid } from '../../errors.ts'
import { checkOneOf, mustBe } from '../../option-checks.ts'
import type { ErrorList, ReplayOptions } from '../types/replay-types.ts'

export const replayOptionNames = ['replay', 'removedSteps', 'errors']

/** The key of a `ReplayLink` in the options of a worker, and in the handler of a thread. */
export const replayLink: unique symbol = Symbol.for('klamm.replayLink')

/** What a definition adds to `ReplayOptions`. */
export interface ReplayLink {
  /** In place of `removedSteps`. */
  removedStepsOf?(jobName: string): ReplayOptions['removedSteps']
  /** Converts the values of an exact job's steps to JSON values and back. */
  readonly values?:
    | { store(value: unknown, step: string): unknown; restore(stored: unknown): unknown }
    | undefined
}

export type ReplaySettings = ReplayOptions & ReplayLink

const maxKeyLength = 100

/** Throws ERR_INVALID_ARGUMENT. */
export function checkReplayOptions({ replay, removedSteps, errors }: ReplayOptions): void {
  checkOneOf('replay', replay, ['exact'])
  const isName = (each: unknown): boolean =>
    (typeof each === 'string' && each !== '') || types.isRegExp(each)
  if (removedSteps !== undefined && !(Array.isArray(removedSteps) && removedSteps.every(isName))) {
    throw mustBe('removedSteps', 'an array of step names and regular expressions', removedSteps)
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

export function isRemoved(removedSteps: ReplayOptions['removedSteps'], name: string): boolean {
  // Unlike `test`, `search` does not depend on earlier calls.
  const matches = (each: string | RegExp): boolean =>
    typeof each === 'string' ? each === name : name.search(each) >= 0
  return removedSteps?.some(matches) === true
}
