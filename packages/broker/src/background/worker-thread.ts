// One thread that runs the exported functions of a module. The thread starts with the first task
// and exits after being idle for a while. Most brokers never need the thread, so piscina is loaded
// only when the thread starts.

import { launchOptions } from '@klamm/base/node'
import type { Piscina } from 'piscina'

const idleTimeoutMs = 30_000

export class WorkerThread implements AsyncDisposable {
  readonly #module: URL
  readonly #heapMiB: number | undefined
  #pool: Promise<Piscina> | undefined
  #isDisposed = false

  /** A thread that needs more than `heapMiB` is ended, and its task fails. */
  constructor(module: URL, heapMiB?: number) {
    this.#heapMiB = heapMiB
    this.#module = module
  }

  /**
   * Calls the module's exported function `name` with a copy of `task`. The buffers in
   * `transferList` are transferred to the thread instead of being copied. If `signal` aborts, the
   * thread is ended, and the next task starts another.
   */
  async run<T>(
    name: string,
    task: unknown,
    transferList: ArrayBuffer[] = [],
    signal?: AbortSignal,
  ): Promise<T> {
    if (this.#isDisposed) throw new Error('the worker thread has been stopped')
    this.#pool ??= openPool(this.#module, this.#heapMiB)
    const pool = await this.#pool
    return pool.run(task, { name, transferList, ...(signal && { signal }) })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true
    const pool = await this.#pool
    await pool?.destroy()
  }
}

async function openPool(module: URL, heapMiB: number | undefined): Promise<Piscina> {
  const { Piscina } = await import('piscina')
  return new Piscina({
    ...launchOptions('thread'),
    filename: module.href,
    ...(heapMiB !== undefined && {
      resourceLimits: { maxOldGenerationSizeMb: heapMiB, maxYoungGenerationSizeMb: 12 },
    }),
    minThreads: 0,
    maxThreads: 1,
    idleTimeout: idleTimeoutMs,
    // With Atomics, Piscina blocks the thread's event loop while it waits for a task. The native
    // compression libraries need a running event loop to free their buffers.
    atomics: 'disabled',
  })
}
