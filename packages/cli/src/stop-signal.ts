// Ctrl-C and SIGTERM: the first signal starts a graceful shutdown, a second one forces an exit.

import { sigintExitCode } from './exit-codes.ts'

/** The part of `process` that is used here; tests pass a fake. */
export interface SignalSource {
  on(signal: 'SIGINT' | 'SIGTERM', run: () => void): unknown
  exit(code: number): void
}

/**
 * Signals that arrive within this many ms count as one. Under npm a single Ctrl-C arrives twice:
 * from the terminal, and a moment later from npm.
 */
const sameSignalMs = 300

/** Resolves at the first stop signal. A later one exits the process immediately. */
export function stopSignal(target: SignalSource, nowMs: () => number): Promise<void> {
  return new Promise(resolve => {
    let firstMs: number | undefined
    const onSignal = (): void => {
      if (firstMs === undefined) {
        firstMs = nowMs()
        resolve()
      } else if (nowMs() - firstMs >= sameSignalMs) target.exit(sigintExitCode)
    }
    target.on('SIGINT', onSignal)
    target.on('SIGTERM', onSignal)
  })
}
