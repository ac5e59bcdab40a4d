// Closes a broker that was started on demand when its process is idle or gets a signal.

import { isMainThread } from 'node:worker_threads'
import type { ServiceBroker } from './service-broker.ts'
import { exitCodes, type StopSignal } from './stop-signals.ts'

export function closeWithProcess(broker: ServiceBroker): void {
  const onIdle = (): void => void broker.close()
  const onSignal = (signal: StopSignal): void => {
    const hooks = exitHookCount()
    const isHandled = process.listenerCount(signal) > hooks
    if (hooks > 0) listenDuringEvent(signal)
    // An application that listens to the signal decides itself when to exit. Workers would
    // keep it from ending.
    if (isHandled) return void broker.stopWorking()
    // As without a listener: an interrupted script has not succeeded.
    process.exitCode ??= exitCodes[signal]
    if (broker.isClosed) return void broker.stopped.then(() => process.exit())
    broker.closeOnSignal()
    process.emit(signal, signal)
  }
  const signals = isMainThread ? (['SIGINT', 'SIGTERM'] as const) : []
  process.once('beforeExit', onIdle)
  // First and once, because some libraries also act only if they are the last listener.
  for (const signal of signals) process.prependOnceListener(signal, onSignal as () => void)
  void broker.stopped.then(() => {
    process.off('beforeExit', onIdle)
    for (const signal of signals) process.off(signal, onSignal)
  })
}

/**
 * How many listeners belong to signal-exit, which execa and many other packages use. They are not
 * the application's: they kill the process unless it has another listener. Versions 4 and 3 publish
 * these counts, to recognize each other.
 */
function exitHookCount(): number {
  const emitters: ({ count?: number } | undefined)[] = [
    Reflect.get(globalThis, Symbol.for('signal-exit emitter')),
    Reflect.get(process, '__signal_exit_emitter__'),
  ]
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0)
}

/** Listeners that were added with `once` are gone by the time that signal-exit counts. */
function listenDuringEvent(signal: StopSignal): void {
  const listener = (): void => {}
  process.on(signal, listener)
  void Promise.resolve().then(() => process.off(signal, listener))
}
