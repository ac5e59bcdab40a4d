// Detects whether the running code was called by a given asynchronous task, even across awaits. For
// example, when a message handler calls the consumer's `stop`, `stop` must detect this and not wait
// for that handler to return, which would deadlock.

import { AsyncLocalStorage } from 'node:async_hooks'
import { isBun } from './is-bun.ts'

export interface TrackedTask {
  /**
   * Calls `work` and tracks it: `isCurrent` is true in `work` and in the code that `work` calls,
   * even across awaits. The caller of `run` does not become part of the tracked task.
   */
  run<T>(work: () => Promise<T>): Promise<T>
  /**
   * Starts tracking the async function that calls `enter`: `isCurrent` is true from this call until
   * that function ends. Tracking starts afresh, so `isCurrent` becomes false in timer and promise
   * callbacks that were scheduled earlier. A call costs about as much as two awaits.
   */
  enter(): void
  readonly isCurrent: boolean
  /**
   * True if the function that was passed to `run` is awaiting the current code, directly or
   * indirectly.
   *
   * The result can be false even though the function is waiting. We follow V8's async stack trace,
   * which cannot see past a callback or past a promise that has several listeners.
   */
  readonly isAwaiting: boolean
  /** Ends the task, so that `isCurrent` is false until the next `run` or `enter`. */
  end(): void
}

interface Mark {
  isLive: boolean
}

/** The marks of the tasks inside which the current code is running. Tasks can nest. */
const marks = new AsyncLocalStorage<readonly Mark[]>()

/** How many stack frames we search to find out whether a task awaits the current code. */
const maxFrames = 200

let lastTaskId = 0

export function trackedTask(): TrackedTask {
  return new Task()
}

class Task implements TrackedTask {
  /** That of the function which awaits the work, by which a stack trace shows it. */
  readonly #name = `klammTask${++lastTaskId}$`
  #mark: Mark = { isLive: false }

  run<T>(work: () => Promise<T>): Promise<T> {
    return marks.run(this.#renewMark(), this.#frameOf(work))
  }

  enter(): void {
    marks.enterWith(this.#renewMark())
  }

  get isCurrent(): boolean {
    return this.#mark.isLive && (marks.getStore()?.includes(this.#mark) ?? false)
  }

  get isAwaiting(): boolean {
    const limit = Error.stackTraceLimit
    // Unlike an assignment, this does not throw if `Error` is frozen.
    Reflect.set(Error, 'stackTraceLimit', maxFrames)
    const error = new Error()
    Reflect.set(Error, 'stackTraceLimit', limit)
    return `${error.stack}`.includes(this.#name)
  }

  end(): void {
    this.#mark.isLive = false
  }

  #renewMark(): readonly Mark[] {
    this.end()
    this.#mark = { isLive: true }
    return [...(marks.getStore() ?? []).filter(({ isLive }) => isLive), this.#mark]
  }

  #frameOf<T>(work: () => Promise<T>): () => Promise<T> {
    // Bun's stack traces show the name that a function has in the source.
    if (isBun)
      return new Function('work', `return async function ${this.#name}() { return await work() }`)(
        work,
      )
    const frame = async (): Promise<T> => await work()
    return Object.defineProperty(frame, 'name', { value: this.#name })
  }
}
