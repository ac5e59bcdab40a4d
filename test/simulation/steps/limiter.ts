// Limiters of concurrency, for handlers in tests. A slot is free again only when the promise of its
// task has settled.

/** Awaits the task, as a limiter does that is written by hand. */
export function limiter(slots: number): <T>(task: () => PromiseLike<T>) => Promise<T> {
  const queued: (() => void)[] = []
  let free = slots
  return async task => {
    if (free-- <= 0) await new Promise<void>(resolve => queued.push(resolve))
    try {
      return await task()
    } finally {
      free += 1
      queued.shift()?.()
    }
  }
}

/** Calls the task from a queue, apart from its caller, as `p-limit` does. */
export function queueingLimiter(slots: number): ReturnType<typeof limiter> {
  const queued: (() => void)[] = []
  let free = slots
  const next = (): void => {
    if (free === 0 || queued.length === 0) return
    free -= 1
    queued.shift()?.()
  }
  const done = (): void => {
    free += 1
    next()
  }
  return task =>
    new Promise((resolve, reject) => {
      queued.push(() => void Promise.resolve().then(task).then(resolve, reject).then(done))
      next()
    })
}
