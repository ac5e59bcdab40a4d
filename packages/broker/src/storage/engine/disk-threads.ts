// Runs a storage engine's blocking work in threads of Klamm's own: commits, flushes and changes to
// directories. None of it uses libuv's thread pool, which the application may keep busy. See
// docs/internals/design/runtime.md#disk-threads.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { Durability, Logger } from '@klamm/base/env'
import { BlockingThreads, type Declined, siblingUrl, type TaskOptions } from '@klamm/base/node'
import { writeAt } from '../disk/disk-files.ts'
import type { DiskTask, SharedFile } from './disk-tasks.ts'
import { changeFiles, type FileStep } from './file-steps.ts'

/** The engines of one event loop share the threads. */
const threads = new BlockingThreads<DiskTask>({
  entry: siblingUrl('disk-thread-main', import.meta.url),
  name: 'klamm disk',
  // An engine has at most two slow tasks at a time, a flush and a removal, besides its commits.
  threadsPerUser: 3,
})

/** Flushing or deleting this many bytes takes long enough to delay commits noticeably. */
const manyBytes = 8 * 1024 * 1024

/**
 * macOS allows a process ten running commits, because each holds a System V semaphore with
 * SEM_UNDO. An eleventh fails, so there the engines of an event loop commit in turns.
 */
const takesTurns = process.platform === 'darwin'
let lastTurn: Promise<unknown> = Promise.resolve()

export class DiskThreads implements Disposable {
  readonly #log: Logger
  /** Undefined with durability 'memory', where nothing waits for the disk and no thread is kept. */
  readonly #use: Disposable | undefined
  #hasWarned = false

  constructor(durability: Durability, log: Logger) {
    this.#log = log
    this.#use = durability === 'memory' ? undefined : threads.use()
  }

  /** Applies encoded commits. Resolves to false if no thread can; the caller must then do it. */
  write(file: SharedFile, commits: readonly Uint8Array[], isLong = false): Promise<boolean> {
    const run = () => this.#run({ kind: 'write', file, commits }, { resource: file.path, isLong })
    if (!takesTurns) return run()
    const turn = lastTurn.then(run)
    lastTurn = turn.catch(() => {})
    return turn
  }

  /** Flushes all commits. Resolves to false if no thread can; the caller must then do it. */
  flush(file: SharedFile, unflushedBytes: number): Promise<boolean> {
    const isLong = unflushedBytes >= manyBytes
    return this.#run({ kind: 'flush', file }, { resource: file.path, isLong })
  }

  /** Checks a data file's pages until `signal` aborts. Resolves to false if no thread can. */
  async check(path: string, signal: AbortSignal): Promise<boolean> {
    const abandoned = new Int32Array(new SharedArrayBuffer(4))
    signal.addEventListener('abort', () => Atomics.store(abandoned, 0, 1))
    return (await threads.run({ kind: 'check', path, abandoned }, { isLong: true })) === undefined
  }

  /** Writes up to 64 KiB to an open file, and flushes it if `flushes` is set. */
  async writeAt(
    descriptor: number,
    position: number,
    bytes: Uint8Array,
    flushes: boolean,
  ): Promise<void> {
    const task = { numbers: [descriptor, position, +flushes], bytes }
    const refusal = await threads.runSmall(task)
    if (!this.#hasRun(refusal)) writeAt(descriptor, position, bytes, flushes)
  }

  /** Closes the file in every thread. Resolves to whether any had it open. */
  release({ path }: SharedFile): Promise<boolean> {
    return threads.release(path, { kind: 'close', path })
  }

  /** Performs the steps in order, and stops at the first that fails. */
  async change(...steps: FileStep[]): Promise<void> {
    if (this.#use === undefined) changeFiles(steps.filter(([name]) => name !== 'sync'))
    else if (!(await this.#run({ kind: 'files', steps }))) changeFiles(steps)
  }

  /** Deletes the directory of an LMDB environment. */
  async remove(path: string): Promise<void> {
    const bytes = statSync(join(path, 'data.mdb'), { throwIfNoEntry: false })?.size ?? 0
    const steps: FileStep[] = [['remove', path]]
    if (bytes < manyBytes) await this.change(...steps)
    else if (!(await this.#run({ kind: 'files', steps }, { isLong: true }))) changeFiles(steps)
  }

  async #run(task: DiskTask, options?: TaskOptions): Promise<boolean> {
    return this.#hasRun(await threads.run(task, options))
  }

  #hasRun(refusal: Declined | undefined): boolean {
    if (refusal !== undefined && !this.#hasWarned) {
      const message =
        'no thread can write to the disk, so writes block the event loop until one can'
      this.#log.warn(message, { reason: refusal.declined })
    }
    this.#hasWarned ||= refusal !== undefined
    return refusal === undefined
  }

  [Symbol.dispose](): void {
    this.#use?.[Symbol.dispose]()
  }
}
