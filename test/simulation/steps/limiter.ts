// A limiter of concurrency, for handlers in tests.

/** Like `p-limit`: a slot is free again only when the promise of its task has settled. */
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
