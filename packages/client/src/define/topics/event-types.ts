// Moves the list of types out of an event's stored form, into a header. Other systems read the
// value, so it has no member of Klamm's, and its shape does not depend on its content.

import { UnrecoverableError } from '../../queue/errors/errors.ts'
import type { Job } from '../../queue/types/types.ts'
import { fromStored, hasTypes, typesKey, valueKey } from '../stored-values.ts'

/** A job does not get the headers that start with `klamm.`. */
export const typesHeader = 'klamm-types'

/** Splits a `storedText` into two texts of JSON. */
export function splitTypes(text: string): { readonly value: string; readonly types?: string } {
  const stored: unknown = text.includes(typesKey) && JSON.parse(text)
  if (!hasTypes(stored)) return { value: text || 'null' }
  const { [typesKey]: types, ...members } = stored
  const value = valueKey in members ? members[valueKey] : members
  return { value: JSON.stringify(value), types: JSON.stringify(types) }
}

export function restoreTypes(job: Job): void {
  if (job.headers?.[typesHeader] === undefined) return
  const { [typesHeader]: types = '', ...headers } = job.headers
  try {
    const data = fromStored({ [valueKey]: job.data ?? null, [typesKey]: JSON.parse(types) })
    Object.assign(job, { data, headers })
  } catch (error) {
    throw new UnrecoverableError(`the header ${typesHeader} is invalid: ${error}`)
  }
}
