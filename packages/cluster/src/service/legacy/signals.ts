// Infers what a signal means from the time since the first, and from who else listens to it.

import type { Clock } from '@klamm/base/env'
import type { Event, StopSignal } from '../core/events.ts'

export interface SignalSource {
  readonly target: NodeJS.EventEmitter & Pick<NodeJS.Process, 'env' | 'pid'>
  readonly clock: Clock
  /** Whether the application has called `closeOnSignal`. */
  readonly isExpected: boolean
}

/** Signals within this many ms count as one. Under npm, a single Ctrl-C arrives twice. */
const sameSignalMs = 300

export function watchSignals(
  { target, clock, isExpected }: SignalSource,
  send: (event: Event) => void,
): Disposable {
  const listeners = new DisposableStack()
  let firstMs: number | undefined
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    let wasHandled = false
    const onOwn = (): void => {
      firstMs ??= clock.monotonicMs()
      // Heroku may repeat its SIGTERM, which must not cut the last upload short.
      const mayRepeat = signal === 'SIGTERM' && target.env.DYNO !== undefined
      const isFirst = mayRepeat || clock.monotonicMs() - firstMs < sameSignalMs
      send(isFirst ? { kind: 'signal', signal } : { kind: 'secondSignal', signal, isFatal: false })
    }
    const onShared = (): void => {
      const hooks = exitHookCount()
      if (firstMs === undefined && target.listenerCount(signal) > hooks) {
        if (hooks > 0) listenDuringEvent(target, signal)
        // NestJS removes its listener and sends the signal again, which kills any process but 1.
        if (target.pid !== 1) void Promise.resolve().then(listenFirst)
        if (!wasHandled) send({ kind: 'applicationSignal' })
        wasHandled = true
      } else if (wasHandled) send({ kind: 'secondSignal', signal, isFatal: true })
      else {
        target.on(signal, onOwn)
        onOwn()
      }
    }
    // First and once, because some libraries also act only if they are the last listener.
    const listenFirst = (): void => {
      if (!listeners.disposed) target.prependOnceListener(signal, onShared)
    }
    if (isExpected) target.on(signal, onOwn)
    else listenFirst()
    listeners.defer(() => target.off(signal, onOwn).off(signal, onShared))
  }
  return listeners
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
function listenDuringEvent(target: NodeJS.EventEmitter, signal: StopSignal): void {
  const listener = (): void => {}
  target.on(signal, listener)
  void Promise.resolve().then(() => target.off(signal, listener))
}
