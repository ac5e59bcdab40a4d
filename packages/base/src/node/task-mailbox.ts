// Passes small tasks to a thread through shared memory. That takes half the CPU time of a message,
// which is cloned and has to wake the thread's event loop. A reply is an ordinary message,
// unless the parent is blocked in `waitForSuccess`.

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

/** The values of `progress`. `awaited` is `running` while the parent is blocked. */
const [running, awaited, succeeded, failed] = [0, 1, 2, 3]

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

  /** Blocks until the last task ends. If that returns true, the task gets no reply. */
  waitForSuccess(timeoutMs: number): boolean | 'timeout' {
    const fields = this.#fields
    if (Atomics.compareExchange(fields, progress, running, awaited) !== running) return false
    Atomics.wait(fields, progress, awaited, timeoutMs)
    const reached = Atomics.compareExchange(fields, progress, awaited, running)
    return reached === awaited ? 'timeout' : reached === succeeded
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
      const end = result === null ? succeeded : failed
      const isAwaited = Atomics.exchange(fields, progress, end) === awaited
      if (isAwaited) Atomics.notify(fields, progress)
      if (!isAwaited || end === failed) reply(result)
      if (Atomics.load(fields, unread) === 0) Atomics.wait(fields, state, listening, listenMs)
    } while (Atomics.compareExchange(fields, state, listening, away) === filled)
  }
}
