// One thread that runs the exported functions of a module. The thread starts with the first task
// and exits after being idle for a while. Most brokers never need the thread, so piscina is loaded
// only when the thread starts.

import { isLateResult, launchOptions } from '@klamm/base/node'
import type { Piscina } from 'piscina'

const idleTimeoutMs = 30_000

export class WorkerThread implements AsyncDisposable {
  readonly #module: URL
  readonly #heapMiB: number | undefined
  #pool: Promise<Piscina> | undefined
  /** Why a pool was destroyed, for the tasks that were waiting in it. */
  readonly #failures = new WeakMap<Piscina, unknown>()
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
    this.#pool ??= this.#open()
    const pool = await this.#pool
    try {
      // Piscina derives the list's type from the wrong overload of `postMessage`.
      const options = { name, transferList: transferList as never, ...(signal && { signal }) }
      return await pool.run(task, options)
    } catch (error) {
      throw this.#failures.get(pool) ?? error
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true
    const pool = await this.#pool
    await pool?.destroy()
  }

  async #open(): Promise<Piscina> {
    const pool = await openPool(this.#module, this.#heapMiB)
    // An error outside a task, as when the thread cannot start. Without a listener it would end
    // the process, and the pool would never run the tasks that are waiting.
    return pool.on('error', error => {
      if (isLateResult(error) || this.#failures.has(pool)) return
      this.#failures.set(pool, error)
      this.#pool = undefined
      void pool.destroy()
    })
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
