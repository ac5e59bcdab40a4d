// Tests and waits for free file descriptors, and holds one in reserve. The application shares them
// with the broker, and may have none left for a while.

import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { nodeClock, systemCode } from '@klamm/base/node'

/** Enough for a new segment, its journal and the flush of their directories, with a margin. */
const descriptorsToOpen = 16
const shortage = {
  waitMs: 10_000,
  pollMs: 20,
  /** After a wait in vain, so that fetches that can be refused do not each stall the broker. */
  pauseMs: 60_000,
}

export function isOutOfDescriptors(error: unknown): boolean {
  const code = systemCode(error)
  return code === 'EMFILE' || code === 'ENFILE'
}

/** Whether an environment can be opened. Other errors count as yes. */
export function hasDescriptors(): boolean {
  const held: number[] = []
  try {
    while (held.length < descriptorsToOpen) held.push(openSync(devNull, 'r'))
    return true
  } catch (error) {
    return !isOutOfDescriptors(error)
  } finally {
    for (const descriptor of held) closeSync(descriptor)
  }
}

/** Resolves when a shortage has ended, or has lasted too long. */
export async function afterShortage(): Promise<void> {
  for (let ms = 0; ms < shortage.waitMs && !hasDescriptors(); ms += shortage.pollMs)
    await nodeClock.sleep(shortage.pollMs)
}

let blocksFromMs = 0

/**
 * The same for synchronous callers, which cannot try again later: it blocks the thread, as a slow
 * disk does. Returns whether the shortage has ended.
 */
export function blockDuringShortage(): boolean {
  if (nodeClock.monotonicMs() < blocksFromMs) return false
  for (let ms = 0; ms < shortage.waitMs; ms += shortage.pollMs) {
    if (hasDescriptors()) return true
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, shortage.pollMs)
  }
  blocksFromMs = nodeClock.monotonicMs() + shortage.pauseMs
  return false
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
