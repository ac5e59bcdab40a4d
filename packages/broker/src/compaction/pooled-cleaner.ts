// The cleaner in a thread of its own, so that compaction does not hold up the broker's event loop.
// The thread starts with the first task and ends when there was none for a while.

import { launchOptions, siblingUrl } from '@klamm/base/node'
import type { Piscina } from 'piscina'
import type { Cleaned, Cleaner, CleanTask, NoteKeysTask } from './cleaner.ts'

/** In ms. */
const idleTimeoutMs = 30_000

export class PooledCleaner implements Cleaner {
  #pool: Promise<Piscina> | undefined

  async noteKeys(task: NoteKeysTask): Promise<void> {
    await this.#run('noteKeys', task)
  }

  async clean(task: CleanTask): Promise<readonly Cleaned[]> {
    const cleaned: readonly Cleaned[] = await this.#run('clean', task)
    return cleaned
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const pool = await this.#pool
    await pool?.destroy()
  }

  async #run(name: 'noteKeys' | 'clean', task: NoteKeysTask | CleanTask) {
    this.#pool ??= openPool()
    const pool = await this.#pool
    return pool.run(task, { name })
  }
}

/** Most brokers never compact anything: the module is loaded when one does. */
async function openPool(): Promise<Piscina> {
  const { Piscina } = await import('piscina')
  const filename = siblingUrl('cleaner', import.meta.url).href
  return new Piscina({
    ...launchOptions('thread'),
    filename,
    minThreads: 0,
    maxThreads: 1,
    idleTimeout: idleTimeoutMs,
  })
}
