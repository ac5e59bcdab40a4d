// Tells whether any code has asked for the outcome of a promise. Job threads import this file.

interface Listeners {
  readonly onObserved?: (() => void) | undefined
  /** It has got a function for its error, which `await` does not show. `isCatch`: no other. */
  readonly onHandled?: ((isCatch: boolean) => void) | undefined
  /**
   * Gets each promise to which `then` or `finally` passes this one's error on, until code looks at
   * that too. Its error is no unhandled rejection, so the caller must await what is left.
   */
  readonly ends?: Set<Promise<unknown>> | undefined
  /** Returns a promise if a `then`, also on a derived promise, must wait for it as well. */
  readonly gate?: (() => Promise<void> | undefined) | undefined
  /**
   * It, or a derived promise, has got functions for its value and its error. All promises of a race
   * get the same `settle`. `isCaught`: its error does not reach that promise.
   */
  readonly onJoined?: ((settle: object, isCaught: boolean) => void) | undefined
}

const listeners = new WeakMap<object, Listeners>()

// `await`, `then` and the combinators all read `constructor`. A subclass would take further ticks
// to settle, and a property of the promise itself would make V8 slow down all promises.
const observable: object = Object.create(Promise.prototype, {
  constructor: {
    get(this: object) {
      const { onObserved, gate } = listeners.get(this) ?? {}
      onObserved?.()
      // `await` calls `then` only for a promise of another class.
      return gate?.() === undefined ? Promise : undefined
    },
  },
  // biome-ignore lint/suspicious/noThenProperty: it is the prototype of promises
  then: {
    writable: true,
    value(this: Promise<unknown>, onValue?: () => unknown, onError?: () => unknown) {
      const { gate, onHandled, onJoined } = listeners.get(this) ?? {}
      const { then } = Promise.prototype
      const own = gate?.()?.then(() => then.call(this))
      // Its error counts as handled from now on.
      if (own !== undefined) then.call(this, undefined, () => {})
      const next = then.call(own ?? this, onValue, onError)
      if (typeof onError !== 'function') return passedOn(this, next)
      onHandled?.(typeof onValue !== 'function')
      // A promise's `resolve` has no name, unlike a callback that the handler uses twice.
      if (typeof onValue === 'function' && onValue.name === '') onJoined?.(onValue, false)
      if (gate !== undefined) observe(next, { gate, onJoined: settle => onJoined?.(settle, true) })
      return next
    },
  },
  finally: {
    writable: true,
    value(this: Promise<unknown>, onEnd?: () => void) {
      return passedOn(this, Promise.prototype.finally.call(this, onEnd))
    },
  },
})

export function observe(promise: Promise<unknown>, given: Listeners): void {
  listeners.set(promise, given)
  Object.setPrototypeOf(promise, observable)
}

function passedOn(from: Promise<unknown>, next: Promise<unknown>): Promise<unknown> {
  const { ends, onHandled, gate, onJoined } = listeners.get(from) ?? {}
  if (ends !== undefined) {
    next.catch(() => {})
    ends.add(next)
    observe(next, { onObserved: () => ends.delete(next), onHandled, ends, gate, onJoined })
  } else if (gate !== undefined) observe(next, { gate, onJoined })
  return next
}
