// Tracks the application's running handlers and `for await` loop bodies, so that `stop` can detect
// when one of them is its caller. Waiting for that handler to return would deadlock.

import { type TrackedTask, trackedTask } from '../../default-env.ts'
import type { RunningCall } from './slow-handlers.ts'

/** The partition properties that are needed to wait for a partition's handler to return. */
export interface HandledPartition {
  readonly key: string
  readonly fetch: { readonly topic: string; readonly partition: number; readonly position: number }
  readonly claims: number
  readonly isBusy: boolean
  whenIdle(): Promise<void>
}

/**
 * Something that passes messages to application code: a worker loop of `Consumer.run`, or an async
 * iterator.
 */
export interface Handler {
  /** The partition whose message this handler is processing. */
  partition(): HandledPartition | undefined
  /**
   * Whether the consumer can expect to learn when the current message has been processed. False if
   * the application calls an iterator's `next` directly instead of using `for await`. Only another
   * call to the iterator marks the message as processed, and that call may never come.
   */
  willReturn(): boolean
  /**
   * Whether this handler can be recognized in V8's async stack trace. The trace shows whether a
   * handler that called `stop` is also awaiting that call.
   *
   * False for the body of a `for await` loop. The consumer does not call that code, so it cannot
   * add a stack frame that identifies the loop.
   */
  readonly isTraceable: boolean
}

/** A handler that has called the consumer's `stop` method. */
export interface Caller {
  readonly partition: HandledPartition
  readonly willReturn: boolean
  /**
   * Whether the handler is currently awaiting `Consumer.stop`. This method looks for the handler in
   * V8's async stack trace, which lists the functions that are awaiting the current code. So call
   * it only from code that `stop` awaits. Always true for the body of a `for await` loop, which
   * cannot be recognized in the trace.
   */
  isAwaiting(): boolean
}

class Wait {
  readonly calledStop = Promise.withResolvers<void>()
  readonly abandoned = Promise.withResolvers<void>()
}

export class RunningHandlers {
  readonly #handlers = new Map<TrackedTask, Handler>()
  /**
   * The map key is the string `topic-partition`, not the partition object. Suppose that a partition
   * is lost and assigned again while its handler is still running. The partition then has a new
   * object, but must still wait for the old handler.
   */
  readonly #waits = new Map<string, Wait>()
  #hasCalledStop = false

  /** Whether a handler has stopped the consumer, which then finishes stopping in the background. */
  get hasCalledStop(): boolean {
    return this.#hasCalledStop
  }

  /** The partitions on which a handler is running, whether or not they are still assigned. */
  busyPartitions(): HandledPartition[] {
    const partitions = [...this.#handlers.values()].flatMap(each => each.partition() ?? [])
    return partitions.filter(({ isBusy }) => isBusy)
  }

  calls(): RunningCall[] {
    return this.busyPartitions().map(({ fetch: { topic, partition, position }, claims }) => {
      return { topic, partition, offset: position, sequence: claims }
    })
  }

  add(handler: Handler): TrackedTask {
    const task = trackedTask()
    this.#handlers.set(task, handler)
    return task
  }

  remove(task: TrackedTask): void {
    task.end()
    this.#handlers.delete(task)
  }

  /** Whether the current code was called from a handler. */
  get isInsideHandler(): boolean {
    return this.current().length > 0
  }

  /** The handlers from which the current code was called. */
  current(): TrackedTask[] {
    return [...this.#handlers.keys()].filter(task => task.isCurrent)
  }

  /**
   * Finds the handlers from which `stop` is being called, records that they called `stop`, and
   * returns them. With nested `for await` loops, one call can come from inside several handlers.
   */
  noteStopCallers(): Caller[] {
    const callers: Caller[] = []
    for (const [task, handler] of this.#handlers) {
      const partition = handler.partition()
      if (partition?.isBusy !== true || !task.isCurrent) continue
      const isAwaiting = (): boolean => !handler.isTraceable || task.isAwaiting
      callers.push({ partition, willReturn: handler.willReturn(), isAwaiting })
      this.#waitFor(partition).calledStop.resolve()
      this.#hasCalledStop = true
    }
    return callers
  }

  /**
   * Lets the consumer stop without waiting for the partition's running handler. The offset of the
   * message that the handler is processing is not committed.
   */
  abandon(partition: HandledPartition): void {
    this.#waitFor(partition).abandoned.resolve()
  }

  /** Resolves when the partition's handler has returned, or `abandon` has been called for it. */
  whenDone(partition: HandledPartition): Promise<void> {
    return Promise.race([partition.whenIdle(), this.#waitFor(partition).abandoned.promise])
  }

  /** Resolves when the partition's handler returns or calls `Consumer.stop`. */
  whenDoneOrStopping(partition: HandledPartition): Promise<void> {
    return Promise.race([partition.whenIdle(), this.#waitFor(partition).calledStop.promise])
  }

  #waitFor({ key }: HandledPartition): Wait {
    const wait = this.#waits.getOrInsertComputed(key, () => new Wait())
    return wait
  }
}
