// Lets a test assert which RecordsError malformed records cause.

import { RecordsError, type RecordsErrorName } from '../records-error.ts'

/** The name of the RecordsError thrown, or undefined if there is none. Rethrows other errors. */
export function errorNameOf(work: () => unknown): RecordsErrorName | undefined {
  try {
    work()
    return undefined
  } catch (error) {
    if (error instanceof RecordsError) return error.errorName
    throw error
  }
}
