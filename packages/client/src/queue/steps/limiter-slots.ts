// `step.withLimit`: the slots that one run of a handler holds in the application's limiters. They
// are returned when the run ends, without any code of the handler. Job threads import this file.

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'

export type Limiter = (task: () => Promise<void>) => unknown

/** The slots of each limiter that all runs of this thread hold. */
const heldOf = new WeakMap<Limiter, number>()

/** In work that is replayed without its slot: resolves when it has got that. */
const awaitedSlots = new AsyncLocalStorage<Promise<unknown>>()

interface Task {
  readonly limiter: Limiter
  /** Calls the work, once. If it `isEarly`, its new steps wait for the slot. */
  start(isEarly: boolean): Promise<void>
}

export class LimiterSlots {
  /** Reports that the handler goes on, which wakes its job if that is suspended. */
  readonly #onProgress: () => void
  readonly #onDequeued: () => void
  /** The tasks without a slot: those that have not started, and those of `replayQueued`. */
  readonly #queued = new Set<Task>()
  readonly #early = new Set<Task>()
  /** The functions that return a slot. */
  readonly #held = new Map<() => void, Limiter>()
  #isClosed = false
  /** The run was waiting for the slots of other jobs, and not for its own waits to end. */
  #wasBehindOthers = false

  constructor(onProgress: () => void, onDequeued: () => void) {
    this.#onProgress = onProgress
    this.#onDequeued = onDequeued
  }

  get hasQueued(): boolean {
    return this.#queued.size > 0
  }

  get hasSlot(): boolean {
    return this.#held.size > 0
  }

  /** Whether another run holds a slot of a limiter that this one waits for. */
  get isBehindOthers(): boolean {
    const own = [...this.#held.values()]
    const awaited = new Set([...this.#queued, ...this.#early].map(({ limiter }) => limiter))
    return [...awaited].some(
      limiter => (heldOf.get(limiter) ?? 0) > own.filter(each => each === limiter).length,
    )
  }

  /** What a step that the current code begins must wait for. */
  get awaitedSlot(): Promise<unknown> | undefined {
    return this.#early.size > 0 ? awaitedSlots.getStore() : undefined
  }

  run<T>(limiter: Limiter, work: () => T | PromiseLike<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const slot = Promise.withResolvers<void>()
    // Many limiters call a task in the context of the one before it.
    const bound = AsyncResource.bind(async (isEarly: boolean) => {
      if (!isEarly) return await work()
      return await awaitedSlots.run(Promise.all([slot.promise, this.awaitedSlot]), work)
    })
    let done: Promise<void> | undefined
    const dequeue = (): void => {
      if (this.#queued.delete(task)) this.#onDequeued()
    }
    const start = (isEarly: boolean): Promise<void> => {
      dequeue()
      done ??= bound(isEarly).then(resolve, reject).then(this.#onProgress)
      return done
    }
    const task: Task = { limiter, start }
    const inSlot = async (): Promise<void> => {
      this.#early.delete(task)
      slot.resolve()
      if (!this.#isClosed) await this.#hold(task)
      else if (this.#wasBehindOthers) this.#onProgress()
    }
    this.#queued.add(task)
    new Promise(settle => settle(limiter(inSlot))).catch((error: unknown) => {
      dequeue()
      if (!this.#isClosed) reject(error)
    })
    return promise
  }

  /**
   * For a replay whose work has got the slots in another order than at first. Calls the oldest
   * queued work, and twice as much each time, so that it can get its stored ends.
   */
  replayQueued(): void {
    for (const task of [...this.#queued].slice(0, this.#early.size + 1)) {
      this.#early.add(task)
      void task.start(true)
    }
  }

  /** No work starts from now on. The slots are returned at once, or after `inUse`. */
  close(inUse?: Promise<unknown>): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#wasBehindOthers = !this.hasSlot || this.isBehindOthers
    for (const release of this.#held.keys()) {
      if (inUse === undefined) release()
      else void inUse.then(release)
    }
    this.#queued.clear()
  }

  #hold({ limiter, start }: Task): Promise<void> {
    return new Promise(resolve => {
      const release = (): void => {
        if (this.#held.delete(release)) heldOf.set(limiter, (heldOf.get(limiter) ?? 1) - 1)
        resolve()
      }
      heldOf.set(limiter, (heldOf.get(limiter) ?? 0) + 1)
      this.#held.set(release, limiter)
      void start(false).then(release)
    })
  }
}
