// Waiting for what a cluster or another program brings about.

/** Repeats `attempt` until it gives something. */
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
