// Polls until a cluster or another program reaches an expected state.

/** Repeats `attempt` until it returns a value other than undefined. */
export async function eventually<T>(
  attempt: () => Promise<T | undefined>,
  what: string | (() => string),
  limitMs = 120_000,
): Promise<T> {
  const deadline = performance.now() + limitMs
  for (;;) {
    const value = await attempt()
    if (value !== undefined) return value
    if (performance.now() > deadline)
      throw new Error(`${typeof what === 'string' ? what : what()}: not within ${limitMs} ms`)
    await new Promise(resolve => setTimeout(resolve, 50))
  }
}
