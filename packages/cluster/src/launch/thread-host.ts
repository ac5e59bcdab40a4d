// Runs a node in a worker thread.

import { type Clock, waitAtMost } from '@klamm/base/env'
import type { SafeWorker } from '@klamm/base/safe-worker'
import type { FromNode, FromThread, ToThread } from './control-messages.ts'
import { markRead } from './log-backlog.ts'
import type { NodeHost } from './remote-node.ts'

export type NodeThread = Pick<SafeWorker, 'on' | 'send' | 'terminate'>

/**
 * `kill` pauses the thread before terminating it. This is how long `kill` waits for the thread to
 * confirm the pause, in ms.
 */
export const freezeLimitMs = 1_000

/** A thread cannot exit while its disk hangs. Its failure is reported after this many ms anyway. */
export const exitLimitMs = 10_000

export class ThreadHost implements NodeHost {
  readonly #worker: NodeThread
  readonly #clock: Clock
  /** 1 while the thread must stay frozen; the thread waits on it with Atomics.wait. */
  readonly #freezeFlag = new Int32Array(new SharedArrayBuffer(4))
  /** Resolves when the thread has acknowledged the latest freeze request. */
  #frozen = Promise.withResolvers<void>()
  readonly #exited = Promise.withResolvers<void>()
  #isPaused = false
  #hasExited = false

  constructor(worker: NodeThread, clock: Clock) {
    this.#worker = worker
    this.#clock = clock
  }

  handle({ onMessage, onExit }: Parameters<NodeHost['handle']>[0]): void {
    let reason: Error | undefined
    this.#worker.on('reply', (message: FromNode | FromThread) => {
      if (message.kind === 'log' && message.unread) markRead(message.line, message.unread)
      if (message.kind === 'frozen') this.#frozen.resolve()
      else onMessage(message)
    })
    this.#worker.on('error', (error: Error) => {
      reason = error
    })
    this.#worker.on('exit', code => {
      this.#hasExited = true
      this.#frozen.resolve()
      this.#exited.resolve()
      onExit(reason ?? new Error(`the broker thread exited with code ${code}`))
    })
  }

  send(message: ToThread): void {
    this.#worker.send(message)
  }

  async end(): Promise<void> {
    const exited = this.#worker.terminate().then(() => this.#exited.promise)
    await waitAtMost(exited, this.#clock, exitLimitMs)
  }

  /**
   * Pauses the thread and then terminates it. The pause ensures that the thread is not inside an
   * LMDB call. Such a call would throw an exception in the terminated thread, and that would abort
   * the whole process.
   */
  async kill(): Promise<void> {
    this.pause()
    // If the thread is hung and never confirms the pause, terminate it after a timeout.
    await waitAtMost(this.#frozen.promise, this.#clock, freezeLimitMs)
    await this.end()
  }

  pause(): void {
    if (this.#isPaused) return
    this.#isPaused = true
    this.#frozen = Promise.withResolvers<void>()
    if (this.#hasExited) this.#frozen.resolve()
    Atomics.store(this.#freezeFlag, 0, 1)
    this.send({ kind: 'freeze', stillness: this.#freezeFlag })
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    Atomics.store(this.#freezeFlag, 0, 0)
    Atomics.notify(this.#freezeFlag, 0)
  }
}
