// An IPC channel between a parent and a child process.

import type { ChildProcess } from 'node:child_process'
import type { Channel } from './handover-protocol.ts'

/** One end of the channel: `process` in the child, or the ChildProcess in the parent. */
interface End extends Pick<ChildProcess, 'connected'> {
  disconnect?(): void
  readonly send?: ChildProcess['send'] | undefined
  on(event: string, listener: (message: unknown) => void): unknown
}

/** Buffers messages that arrive before a listener is set. */
export class ProcessChannel<Outgoing extends object, Incoming>
  implements Channel<Outgoing, Incoming>
{
  readonly #end: End
  readonly #buffered: Incoming[] = []
  #hasEnded = false
  #onMessage = (message: Incoming): void => void this.#buffered.push(message)
  #onEnd = (): void => undefined

  constructor(end: End) {
    this.#end = end
    end.on('message', message => {
      // Preloaded modules use the channel too.
      if (typeof Object(message).kind === 'string') this.#onMessage(message as Incoming)
    })
    const ended = (): void => {
      if (this.#hasEnded) return
      this.#hasEnded = true
      this.#onEnd()
    }
    end.on('disconnect', ended)
    // An error, such as a failure to spawn the process, also ends the channel.
    end.on('error', ended)
  }

  send(message: Outgoing): void {
    // Messages to a disconnected peer are dropped; `listen` reports the disconnect.
    if (this.#end.connected) this.#end.send?.(message, () => undefined)
  }

  listen(onMessage: (message: Incoming) => void, onEnd: () => void): void {
    this.#onMessage = onMessage
    this.#onEnd = onEnd
    for (const message of this.#buffered.splice(0)) onMessage(message)
    if (this.#hasEnded) onEnd()
  }

  /** The next message; undefined once the channel is closed. */
  next(): Promise<Incoming | undefined> {
    const early = this.#buffered.shift()
    if (early !== undefined || this.#hasEnded) return Promise.resolve(early)
    return new Promise(resolve => {
      const keep = (message: Incoming): void => void this.#buffered.push(message)
      const heard = (message: Incoming | undefined): void => {
        this.#onMessage = keep
        this.#onEnd = () => undefined
        resolve(message)
      }
      this.#onMessage = heard
      this.#onEnd = () => heard(undefined)
    })
  }

  end(): void {
    if (this.#end.connected) this.#end.disconnect?.()
  }
}
