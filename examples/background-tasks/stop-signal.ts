// The shutdown signal for the programs of this example.

/** Aborts on Ctrl-C, on SIGTERM, and when the parent process exits. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController()
  const onStop = (): void => stop.abort()
  process.on('SIGINT', onStop)
  process.on('SIGTERM', onStop)
  process.on('disconnect', onStop)
  // The IPC channel must not keep this process alive.
  process.channel?.unref()
  return stop.signal
}
