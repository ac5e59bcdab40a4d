// Graceful shutdown of a consumer: the shutdown deadlines, and waiting for running handlers and
// offset commits.

import { type Clock, Deadline } from '@klamm/base/env'
import { within } from '../network/with-timeout.ts'
import type { Caller, HandledPartition } from './delivery/running-handlers.ts'
import type { Engine } from './engine.ts'
import { leaveTimeoutMs } from './group/coordinator-client.ts'
import type { OwnedPartition } from './owned-partition.ts'

/** The default timeout of `stop` and `close`, in ms. */
export const closeTimeoutMs = 10_000

/**
 * The fraction of the timeout given to handlers and commits. The rest is reserved for leaving the
 * group: if the consumer did not leave, a hung handler would block the reassignment of its
 * partitions until the session times out.
 */
const workShare = 0.9

/** How often to check whether a handler that called `stop` is awaiting that call, in ms. */
const callerCheckMs = 100

/**
 * How long `stop` waits for the message handler that called it to return, in ms. The limit prevents
 * a deadlock when the handler is itself awaiting `stop` and the consumer fails to detect that.
 */
const callerLimitMs = 2_000

export class CloseDeadlines {
  readonly #work = new AbortController()
  readonly #all = new AbortController()

  /** Aborts when the time for finishing handlers and committing offsets has run out. */
  get work(): AbortSignal {
    return this.#work.signal
  }

  /**
   * Aborts when the whole timeout has run out, including the time reserved for leaving the group.
   */
  get all(): AbortSignal {
    return this.#all.signal
  }

  /**
   * Adds a deadline `timeoutMs` from now. If there are several deadlines, the earliest one applies.
   * Disposing of the returned object cancels this deadline.
   */
  limit(clock: Clock, timeoutMs: number): Disposable {
    if (timeoutMs <= 0) {
      this.#work.abort()
      this.#all.abort()
    }
    const timers = [
      clock.setTimer(workShare * timeoutMs, () => this.#work.abort()),
      clock.setTimer(timeoutMs, () => this.#all.abort()),
    ]
    return {
      [Symbol.dispose]() {
        for (const timer of timers) timer.cancel()
      },
    }
  }
}

/**
 * Waits for the handlers of the stopped partitions to return, and commits the processed offsets.
 * Stops waiting when `signal` aborts.
 */
export async function finishHandlers<K, V>(
  engine: Engine<K, V>,
  partitions: readonly OwnedPartition<K, V>[],
  signal: AbortSignal,
): Promise<void> {
  const aborted = Promise.withResolvers<void>()
  const onAbort = (): void => aborted.resolve()
  signal.addEventListener('abort', onAbort, { once: true })
  if (signal.aborted) onAbort()
  const idle = Promise.all(partitionsToAwait(engine).map(each => engine.handlers.whenDone(each)))
  // Commit the offsets processed so far, in case a handler uses up the whole timeout.
  const early = commitIfAllowed(engine, partitions)
  await Promise.race([Promise.all([idle, early]), aborted.promise])
  await Promise.race([commitIfAllowed(engine, partitions), aborted.promise])
  signal.removeEventListener('abort', onAbort)
}

/**
 * Used when a message handler calls `stop`, which then cannot wait for that handler without a
 * deadlock. Waits for the other handlers to return and then commits the offsets of processed
 * messages. Each of these two steps is limited to `limitMs`. A handler that called `stop` without
 * awaiting it also gets time to return, unless `abandonsCallers` is set. Never rejects.
 */
export async function finishOtherHandlers<K, V>(
  engine: Engine<K, V>,
  callers: readonly Caller[],
  limitMs: number,
  abandonsCallers: boolean,
): Promise<void> {
  const { handlers } = engine
  const { clock } = engine.core.env
  const { signal } = engine.core.scope
  const partitions = [...engine.owned.values()]
  const grace = whenReturnedOrAwaiting(callers, abandonsCallers ? 0 : callerLimitMs, clock, signal)
  // Limit the wait to avoid a deadlock: another handler may be waiting for the handler that called
  // `stop`, or may be awaiting the promise that `stop` returned.
  const ended = Promise.all(
    partitionsToAwait(engine).map(each => handlers.whenDoneOrStopping(each)),
  )
  const others = within(ended, clock, limitMs, 'the other handlers', { signal })
  await Promise.allSettled([grace, others])
  const committed = signal.aborted ? undefined : commitIfAllowed(engine, partitions)
  if (committed === undefined) return
  await Promise.allSettled([within(committed, clock, limitMs, 'committing', { signal })])
}

/**
 * After a fatal membership error: waits for the running handlers and then leaves the group, which
 * gives this member's partitions to other members. If the consumer is stopped during the wait, this
 * function returns, and `stop` waits and leaves within its own deadlines.
 */
export async function leaveAfterFailure<K, V>(engine: Engine<K, V>): Promise<void> {
  const { core, handlers, group, stopping } = engine
  const { clock, log } = core.env
  const partitions = partitionsToAwait(engine)
  const done = Promise.all(partitions.map(each => handlers.whenDone(each)))
  const { signal } = stopping
  await Promise.allSettled([within(done, clock, closeTimeoutMs, 'the handlers', { signal })])
  if (signal.aborted) return
  for (const partition of partitions.filter(({ isBusy }) => isBusy)) {
    log.warn('a handler did not finish in time: stopping without it', { partition: partition.key })
    handlers.abandon(partition)
  }
  using deadline = new Deadline(clock, leaveTimeoutMs, 'leaving the group', core.scope.signal)
  await group?.leave(deadline.signal)
}

/**
 * The partitions whose handlers must return before the member leaves. A failed member owns no
 * partitions, but the coordinator keeps its former partitions assigned to the member until the
 * member leaves or its session expires.
 */
function partitionsToAwait<K, V>({ group, handlers, owned }: Engine<K, V>): HandledPartition[] {
  return group?.hasFailed === true ? handlers.busyPartitions() : [...owned.values()]
}

/**
 * Commits the processed offsets. This is allowed after a handler has failed or a record was
 * unreadable, but not after the group membership has failed.
 */
function commitIfAllowed<K, V>(
  { committer, failure }: Engine<K, V>,
  partitions: readonly OwnedPartition<K, V>[],
): Promise<void> | undefined {
  if (failure !== undefined && committer?.identity === undefined) return undefined
  return committer?.autoCommit.flush(partitions)
}

/**
 * Resolves when every handler that called `stop` has returned or is blocked in `await stop()`, or
 * after `limitMs`. A blocked handler is detected by finding it in V8's async stack trace. V8 cannot
 * continue that trace past a promise that is awaited in several places, so await the returned
 * promise in only one place.
 */
async function whenReturnedOrAwaiting(
  callers: readonly Caller[],
  limitMs: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + limitMs
  const returned = Promise.all(callers.map(({ partition }) => partition.whenIdle()))
  do {
    await within(returned, clock, callerCheckMs, 'the caller', { signal }).catch(() => {})
    if (callers.every(caller => !caller.partition.isBusy || caller.isAwaiting())) return
  } while (!signal.aborted && clock.monotonicMs() < deadlineMs)
}
