// Tracks the application's running handlers and `for await` loop bodies, so that `stop` can detect
// when one of them is its caller. Waiting for that handler to return would deadlock.

import { type TrackedTask, trackedTask } from '../../default-env.ts'

/** The partition properties that are needed to wait for a partition's handler to return. */
export interface HandledPartition {
  readonly key: string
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
   * Whether the handler is expected to return. False if the application calls the iterator's `next`
   * directly, because the application may then never finish processing the last item.
   */
  willReturn(): boolean
  /**
   * Whether the handler can be found in V8's async stack trace, which shows whether it is awaiting
   * `stop`. False for the body of a `for await` loop, because the application runs that code itself
   * and the consumer cannot wrap it in a recognizable stack frame.
   */
  readonly isTraceable: boolean
}

/** A handler that has called the consumer's `stop` method. */
export interface Caller {
  readonly partition: HandledPartition
  readonly willReturn: boolean
  /**
   * Whether the handler is blocked awaiting its `stop` call. This is read from V8's async stack
   * trace, so call this method from code that `stop` awaits. If the handler is the body of a `for
   * await` loop over messages, the trace cannot identify it, and the result is always true.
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
   * Keyed by `topic-partition` rather than by partition object. A partition that is lost and then
   * reassigned gets a new object, but a handler that is still running continues to block it.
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
    return [...this.#handlers.keys()].some(task => task.isCurrent)
  }

  /**
   * Returns the handlers from which the current code was called, and records that they have called
   * `stop`. There may be several, because one handler can run inside another, as with nested
   * `for await` loops over messages.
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

  /** Resolves when the partition's handler has returned or has called `stop` itself. */
  whenDoneOrStopping(partition: HandledPartition): Promise<void> {
    return Promise.race([partition.whenIdle(), this.#waitFor(partition).calledStop.promise])
  }

  #waitFor({ key }: HandledPartition): Wait {
    const wait = this.#waits.get(key) ?? new Wait()
    this.#waits.set(key, wait)
    return wait
  }
}
