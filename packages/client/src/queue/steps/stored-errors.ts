// What a step of an exact job has thrown, as text. Every run of the handler gets the error that is
// built from that text, the first one too. Job threads import this file.

import { Buffer } from 'node:buffer'
import { warnOnce } from '../../warn-once.ts'
import {
  type Copy,
  type CopyLimits,
  copyOfFields,
  ErrorCopier,
  fromCopy,
} from '../errors/error-copies.ts'
import { clipped, type ErrorFields } from '../errors/thrown.ts'
import type { ErrorList } from '../types/replay-types.ts'

type Stored =
  | { readonly copy: Copy; readonly lost: readonly string[] }
  /** Of a child job. */
  | { readonly error: ErrorFields }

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

export function storeError(thrown: unknown, errors: ErrorList = {}): string {
  let text = ''
  for (const each of limits) {
    const copier = new ErrorCopier(errors, each)
    const copy = copier.copy(thrown)
    const lost = [...copier.lost].slice(0, maxLost).map(path => clipped(path, maxLostLength))
    text = JSON.stringify({ copy, lost } satisfies Stored)
    if (Buffer.byteLength(text) <= maxBytes) break
  }
  return text
}

export function restoreError(text: string, errors: ErrorList = {}): unknown {
  const stored = JSON.parse(text) as Stored
  return fromCopy('copy' in stored ? stored.copy : copyOfFields(stored.error), errors)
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
