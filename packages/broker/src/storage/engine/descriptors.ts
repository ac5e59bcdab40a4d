// Tests for free file descriptors, and holds one in reserve. The application shares them with the
// broker, and may have none left for a while.

import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { systemCode } from '@klamm/base/node'

export function isOutOfDescriptors(error: unknown): boolean {
  const code = systemCode(error)
  return code === 'EMFILE' || code === 'ENFILE'
}

/** Whether `count` more files can be opened. Other errors count as yes. */
export function hasDescriptors(count: number): boolean {
  const held: number[] = []
  try {
    while (held.length < count) held.push(openSync(devNull, 'r'))
    return true
  } catch (error) {
    return !isOutOfDescriptors(error)
  } finally {
    for (const descriptor of held) closeSync(descriptor)
  }
}

export class SpareDescriptor {
  #descriptor: number | undefined

  take(): void {
    try {
      this.#descriptor ??= openSync(devNull, 'r')
    } catch (error) {
      // Only a read during a shortage needs it, and reports its own error.
      if (systemCode(error) === undefined) throw error
    }
  }

  /** Returns false if none was held. */
  release(): boolean {
    if (this.#descriptor === undefined) return false
    closeSync(this.#descriptor)
    this.#descriptor = undefined
    return true
  }
}
