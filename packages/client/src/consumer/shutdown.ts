// Graceful shutdown of a consumer: the shutdown deadlines, and waiting for running handlers and
// offset commits.

import { type Clock, Deadline } from '@klamm/base/env'
import { finishesBefore, within } from '../network/with-timeout.ts'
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

/**
 * When a message handler calls `stop`, the consumer waits for the handler to return. That would
 * deadlock if the handler awaits `stop`, so the consumer checks for this case at this interval, in
 * ms.
 */
const callerCheckMs = 100

/**
 * If a message handler calls `stop`, the consumer waits at most this many ms for the handler to
 * return. The limit prevents a deadlock if the handler awaits `stop` and the consumer fails to
 * detect that.
 */
const callerLimitMs = 2_000

/** With `onPartitionsRevoked`, handlers get this fraction of a timeout. The hook follows. */
export const handlerShareBeforeHook = 0.6

export type WorkDeadlines = Pick<CloseDeadlines, 'beforeHook' | 'work'>

export class CloseDeadlines {
  readonly #beforeHook = new AbortController()
  readonly #work = new AbortController()
  readonly #all = new AbortController()

  /** Aborts when `onPartitionsRevoked` can no longer wait for handlers. */
  get beforeHook(): AbortSignal {
    return this.#beforeHook.signal
  }

  /** Aborts when the time for finishing handlers and committing offsets has run out. */
  get work(): AbortSignal {
    return this.#work.signal
  }

  /**
   * Aborts when the entire shutdown timeout has passed. Unlike `work`, this signal also allows time
   * for leaving the group.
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
      this.#beforeHook.abort()
      this.#work.abort()
      this.#all.abort()
    }
    const timers = [
      clock.setTimer(handlerShareBeforeHook * timeoutMs, () => this.#beforeHook.abort()),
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

/** Delivers the partial batches of the stopped partitions, and runs `onPartitionsRevoked`. */
export async function flushPartitions<K, V>(
  engine: Engine<K, V>,
  partitions: readonly OwnedPartition<K, V>[],
  deadlines: WorkDeadlines,
): Promise<void> {
  // In case a handler uses up the whole timeout. This omits the partitions that await a hook.
  void commitIfAllowed(engine, partitions)
  await engine.listener.finish(partitions, deadlines, each => engine.handlers.whenDone(each))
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
  const idle = Promise.all(partitionsToAwait(engine).map(each => engine.handlers.whenDone(each)))
  // Commit the offsets processed so far, in case a handler uses up the whole timeout.
  const early = commitIfAllowed(engine, partitions)
  await finishesBefore(Promise.all([idle, early]), signal)
  await finishesBefore(Promise.resolve(commitIfAllowed(engine, partitions)), signal)
}

/**
 * Does the part of a shutdown that is possible while a message handler is calling `stop`. The
 * function waits for the other handlers, and then commits the offsets of processed messages. Each
 * step may take up to `limitMs`. Never rejects.
 *
 * The function does not wait for a handler that awaits `stop`, because that would deadlock. A
 * handler that called `stop` without `await` gets some time to return, unless `abandonsCallers` is
 * set.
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
  // This wait needs a timeout. Another handler may itself be waiting for `stop` to resolve, or for
  // the handler that called `stop`. Either case would deadlock.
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
 * Leaves the group after a fatal membership error. The function first waits for the running
 * handlers, because leaving hands this member's partitions to other members. If `stop` is called
 * during the wait, the function returns and `stop` takes over.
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
 * Returns the partitions whose handlers must finish before the member leaves the group. A handler
 * may still run on a partition that is no longer owned: one that was lost, or whose revocation did
 * not wait any longer.
 */
function partitionsToAwait<K, V>({ handlers, owned }: Engine<K, V>): HandledPartition[] {
  return [...new Set([...owned.values(), ...handlers.busyPartitions()])]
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
 * Waits until every handler that called `stop` has returned or is blocked in `await stop()`. Gives
 * up after `limitMs`.
 *
 * Await the returned promise in only one place. To find a blocked handler, this function uses V8's
 * async stack trace to follow the chain of awaits from itself, through `stop`, to the handler. V8
 * cannot follow the chain past a promise that is awaited in several places.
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
