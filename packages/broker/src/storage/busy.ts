// Lets a reader go on while the process has no free file descriptor.

import { StorageError } from '@klamm/base/env'

/** Returns undefined if `read` finds no free file descriptor. The data is intact in that case. */
export function unlessBusy<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof StorageError && error.code === 'busy') return undefined
    throw error
  }
}
