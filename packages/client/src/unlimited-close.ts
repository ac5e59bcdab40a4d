// Of several calls of `close`, the earliest deadline applies. So where Klamm closes a worker or a
// consumer unasked, it sets none at first: a default would cut the application's timeout short.

export interface UnlimitedClose {
  start(): Promise<void>
  /** Whether another caller has closed the client too, with a timeout. */
  isLimited(): boolean
}

const limited = new WeakSet<object>()

/** A client's `close` calls this before its first `await`. */
export function noteCloseTimeout(client: object): void {
  limited.add(client)
}

export function unlimitedCloseOf(
  client: object,
  close: (timeoutMs: number) => Promise<void>,
): UnlimitedClose {
  return {
    start() {
      const wasLimited = limited.has(client)
      const closed = close(2 ** 31 - 1)
      if (!wasLimited) limited.delete(client)
      return closed
    },
    isLimited: () => limited.has(client),
  }
}
