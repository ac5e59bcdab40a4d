// An IPC channel between a parent and a child process.

import type { ChildProcess } from 'node:child_process'
import type { Line } from './handover-protocol.ts'

/** One end of the channel: `process` in the child, or the ChildProcess in the parent. */
interface End extends Pick<ChildProcess, 'connected' | 'disconnect'> {
  readonly send?: ChildProcess['send'] | undefined
  on(event: string, listener: (message: unknown) => void): unknown
}

/** Buffers messages that arrive before a listener is set. */
export class ProcessChannel<Said extends object, Heard> implements Line<Said, Heard> {
  readonly #end: End
  readonly #early: Heard[] = []
  #hasEnded = false
  #onMessage = (message: Heard): void => void this.#early.push(message)
  #onEnd = (): void => undefined

  constructor(end: End) {
    this.#end = end
    end.on('message', message => this.#onMessage(message as Heard))
    const ended = (): void => {
      if (this.#hasEnded) return
      this.#hasEnded = true
      this.#onEnd()
    }
    end.on('disconnect', ended)
    // For example, the process could not be spawned.
    end.on('error', ended)
  }

  say(message: Said): void {
    // Messages to a disconnected peer are dropped; `listen` reports the disconnect.
    if (this.#end.connected) this.#end.send?.(message, () => undefined)
  }

  listen(onMessage: (message: Heard) => void, onEnd: () => void): void {
    this.#onMessage = onMessage
    this.#onEnd = onEnd
    for (const message of this.#early.splice(0)) onMessage(message)
    if (this.#hasEnded) onEnd()
  }

  /** The next message; undefined once the channel is closed. */
  next(): Promise<Heard | undefined> {
    const early = this.#early.shift()
    if (early !== undefined || this.#hasEnded) return Promise.resolve(early)
    return new Promise(resolve => {
      const keep = (message: Heard): void => void this.#early.push(message)
      const heard = (message: Heard | undefined): void => {
        this.#onMessage = keep
        this.#onEnd = () => undefined
        resolve(message)
      }
      this.#onMessage = heard
      this.#onEnd = () => heard(undefined)
    })
  }

  end(): void {
    if (this.#end.connected) this.#end.disconnect()
  }
}
