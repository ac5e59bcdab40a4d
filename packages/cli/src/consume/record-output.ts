// Writes records to standard output, one chunk at a time. Reports whether the operating system
// accepted the whole chunk, so that the caller commits only records that were written.

import type { Buffer } from 'node:buffer'
import { fstatSync, writeSync } from 'node:fs'
import { nodeClock } from '@klamm/base/node'

/**
 * PIPE_BUF on Linux. A write of up to this size to a pipe is atomic, so the reader never receives a
 * partial line, even if the command is stopped, unless the line is longer than this size.
 */
export const chunkBytes = 4096

/** How long to keep waiting for a write in progress after the caller's signal is aborted, in ms. */
const graceMs = 1_000

export class RecordOutput {
  /** The error that prevents further writes, if any. */
  error: Error | undefined
  readonly #isFile = isFile(process.stdout.fd)
  /** A write that is blocked until the reader drains the pipe. */
  #blocked: Promise<void> | undefined

  /**
   * Adds a second 'error' handler to standard output. The handler in main.ts detects the second
   * handler, and then leaves write errors to this class.
   */
  constructor() {
    process.stdout.off('error', ignore).on('error', ignore)
  }

  /** Resolves with whether all of the chunk was written. */
  async write(chunk: Buffer, signal: AbortSignal): Promise<boolean> {
    // An earlier write may still be blocked on a full pipe. Its caller stops waiting when the
    // partition is revoked, but the write itself continues. Let that write finish first.
    if (!(await this.#unblocked(signal))) return false
    if (this.#isFile) this.#writeFile(chunk)
    else this.#writeStream(chunk)
    return this.#unblocked(signal)
  }

  /**
   * Writes to the file directly, because Node's file stream ignores short writes, which occur when
   * the disk fills up.
   */
  #writeFile(chunk: Buffer): void {
    try {
      for (let at = 0; at < chunk.length;) at += writeSync(process.stdout.fd, chunk, at)
    } catch (error) {
      this.error = error as Error
    }
  }

  #writeStream(chunk: Buffer): void {
    const { stdout } = process
    const { promise, resolve } = Promise.withResolvers<void>()
    stdout.write(chunk, error => {
      this.error ??= error ?? undefined
      if (this.#blocked === promise) this.#blocked = undefined
      resolve()
    })
    if (stdout.writableLength > 0 || stdout.errored !== null) this.#blocked = promise
  }

  async #unblocked(signal: AbortSignal): Promise<boolean> {
    const blocked = this.#blocked
    if (blocked !== undefined) {
      const { promise: late, resolve } = Promise.withResolvers<void>()
      let timer: { cancel(): void } | undefined
      const onAbort = (): void => {
        timer = nodeClock.setTimer(graceMs, resolve)
      }
      if (signal.aborted) onAbort()
      else signal.addEventListener('abort', onAbort)
      await Promise.race([blocked, late])
      signal.removeEventListener('abort', onAbort)
      timer?.cancel()
    }
    return this.#blocked === undefined && this.error === undefined
  }
}

/** Ignores an error event of standard output: the write's callback receives the same error. */
function ignore(): void {}

function isFile(fd: number | undefined): boolean {
  return fd !== undefined && fstatSync(fd).isFile()
}
