// What a step has thrown, as text. Every run of the handler gets the error that is
// built from that text, the first one too. Job threads import this file.

import { Buffer } from 'node:buffer'
import type { JobStep } from '@klamm/protocol/jobs'
import { warnOnce } from '../../warn-once.ts'
import {
  type Copy,
  type CopyLimits,
  copyOfFields,
  ErrorCopier,
  fromCopy,
} from '../errors/error-copies.ts'
import { clipped } from '../errors/thrown.ts'
import type { ErrorList } from '../types/replay-types.ts'
import { type OlderError, olderFormOf, withListedClasses } from './older-errors.ts'

type Stored = { readonly copy: Copy; readonly lost: readonly string[] } | OlderError

/** Leaves room below `jobLimits.thrownLength` for a serializer, whose result is in base64. */
const maxBytes = 16_000
const [maxLost, maxLostLength] = [8, 60]

/** The first that fits is used. Every error fits the last. */
const limits: readonly CopyLimits[] = [
  { depth: 5, textLength: 8_000, members: 100, objects: 100, errors: 50, frames: 20 },
  { depth: 5, textLength: 1_000, members: 100, objects: 100, errors: 50, frames: 1 },
  { depth: 2, textLength: 200, members: 64, objects: 10, errors: 10, frames: 0 },
  { depth: 1, textLength: 100, members: 24, objects: 2, errors: 2, frames: 0 },
  { depth: 0, textLength: 100, members: 4, objects: 1, errors: 1, frames: 0 },
]

export function storeError(thrown: unknown, errors: ErrorList = {}, isUnmarked = false): string {
  const older = isUnmarked ? olderFormOf(thrown) : undefined
  let text = ''
  for (const each of limits) {
    const copier = new ErrorCopier(errors, each)
    const copy = copier.copy(thrown)
    const lost = [...copier.lost].slice(0, maxLost).map(path => clipped(path, maxLostLength))
    text = JSON.stringify({ ...older, copy, lost } satisfies Stored)
    if (Buffer.byteLength(text) <= maxBytes) break
  }
  return text
}

export function restoreError(text: string, errors: ErrorList = {}, isUnmarked = false): unknown {
  const stored = JSON.parse(text) as Stored
  if ('copy' in stored) return fromCopy(stored.copy, errors)
  if (!('error' in stored)) return stored.value
  const fields = isUnmarked ? withListedClasses(stored, errors) : stored.error
  return fromCopy(copyOfFields(fields), errors)
}

/**
 * Why an unmarked job cannot get this step's error. Its earlier runs have matched any class by its
 * name, so `instanceof` would now give another answer.
 */
export function unlistedClassIn({ thrown }: JobStep, errors: ErrorList = {}): string | undefined {
  const stored = JSON.parse(thrown ?? '{}') as Stored
  const names: string[] = []
  if ('error' in stored && !('copy' in stored))
    withListedClasses(stored, errors, name => names.push(name))
  const advice = 'add that class to the option errors, or an empty class of that name'
  return names[0] && `its stored error has the class ${names[0]}; ${advice}`
}

export function warnOfLostParts(step: string, text: string): void {
  const stored = JSON.parse(text) as Stored
  const list = 'copy' in stored ? stored.lost.join(', ') : ''
  if (list === '') return
  warnOnce(
    'KLAMM_ERROR_PROPERTY',
    `the handler gets the error of the step ${step} without: ${list}. List a class in the option ` +
      'errors; to test anything else, catch the error inside the step and return that value',
    list,
  )
}
