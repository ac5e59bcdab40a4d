// Passes small tasks to a thread through shared memory. That takes half the CPU time of a message,
// which is cloned and has to wake the thread's event loop. Only a failure gets a message in
// reply.

import { isBun } from './is-bun.ts'

/** A task that consists of a few int32 values and some bytes. */
export interface MailboxTask {
  readonly numbers: ArrayLike<number>
  readonly bytes: Uint8Array
}

const maxMailboxBytes = 64 * 1024

/** The indexes of the int32 fields. `unread` counts the messages that the thread has yet to see. */
const [state, unread, progress, byteCount, firstNumber] = [0, 1, 2, 3, 4]
const fieldCount = 8

/** The thread is in its event loop, or waits for the mailbox, or has a task in it. */
const [away, listening, filled] = [0, 1, 2]

/** The values of `progress`. */
const [running, succeeded, failed] = [0, 1, 2]

/** After a task, the thread waits this long for the next before it returns to its event loop. */
const listenMs = isBun ? 0 : 100

export class TaskMailbox {
  readonly memory: SharedArrayBuffer
  readonly #fields: Int32Array
  readonly #bytes: Uint8Array

  /** The thread passes the `memory` of its parent's mailbox. */
  constructor(memory = new SharedArrayBuffer(4 * fieldCount + maxMailboxBytes)) {
    this.memory = memory
    this.#fields = new Int32Array(memory, 0, fieldCount)
    this.#bytes = new Uint8Array(memory, 4 * fieldCount)
  }

  /**
   * Copies a task into the mailbox of a thread that has replied to all earlier tasks. Returns false
   * if the thread is not listening; a message must then make it call `serve`.
   */
  put({ numbers, bytes }: MailboxTask): boolean {
    const fields = this.#fields
    fields.set(numbers, firstNumber)
    fields[byteCount] = bytes.length
    fields[progress] = running
    this.#bytes.set(bytes)
    if (Atomics.exchange(fields, state, filled) !== listening) return false
    Atomics.notify(fields, state)
    return true
  }

  /** Whether the last task has succeeded. */
  get hasSucceeded(): boolean {
    return Atomics.load(this.#fields, progress) === succeeded
  }

  /** Resolves when the last task has ended. This does not keep the process alive. */
  async ended(): Promise<void> {
    // The notification for the task before it can come after this one has begun.
    do await Atomics.waitAsync(this.#fields, progress, running).value
    while (Atomics.load(this.#fields, progress) === running)
  }

  /** Call with every message to the thread. Makes it return to its event loop. */
  messageSent(): void {
    const fields = this.#fields
    Atomics.add(fields, unread, 1)
    if (Atomics.compareExchange(fields, state, listening, away) === listening) {
      Atomics.notify(fields, state)
    }
  }

  /** The thread calls this with every message. */
  messageReceived(): void {
    Atomics.sub(this.#fields, unread, 1)
  }

  /** In the thread: runs the task in the mailbox, and those that follow soon. Null is success. */
  serve<Reply>(run: (task: MailboxTask) => Reply, reply: (result: Reply) => void): void {
    const fields = this.#fields
    const numbers = fields.subarray(firstNumber)
    do {
      const result = run({ numbers, bytes: this.#bytes.subarray(0, fields[byteCount]) })
      Atomics.store(fields, state, listening)
      Atomics.store(fields, progress, result === null ? succeeded : failed)
      Atomics.notify(fields, progress)
      if (result !== null) reply(result)
      if (Atomics.load(fields, unread) === 0) Atomics.wait(fields, state, listening, listenMs)
    } while (Atomics.compareExchange(fields, state, listening, away) === filled)
  }
}
