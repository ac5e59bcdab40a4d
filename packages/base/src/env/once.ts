// Runs an async operation once, such as a shutdown requested by both a signal and a failure.

/**
 * Returns a function that runs `work` on its first call and returns the same promise on every call.
 */
export function once(work: () => Promise<void>): () => Promise<void> {
  let running: Promise<void> | undefined
  return () => {
    running ??= work()
    return running
  }
}
