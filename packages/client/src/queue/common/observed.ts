// Tells whether any code has asked for the outcome of a promise. Job threads import this file.

interface Listeners {
  readonly onObserved: () => void
  readonly ends: Set<Promise<unknown>> | undefined
}

const listeners = new WeakMap<object, Listeners>()

// `await`, `then` and the combinators all read `constructor`. A subclass would take further ticks
// to settle, and a property of the promise itself would make V8 slow down all promises.
const observable: object = Object.create(Promise.prototype, {
  constructor: {
    get(this: object) {
      listeners.get(this)?.onObserved()
      return Promise
    },
  },
  // biome-ignore lint/suspicious/noThenProperty: it is the prototype of promises
  then: {
    writable: true,
    value(this: Promise<unknown>, onValue?: () => unknown, onError?: () => unknown) {
      const next = Promise.prototype.then.call(this, onValue, onError)
      return typeof onError === 'function' ? next : passedOn(this, next)
    },
  },
  finally: {
    writable: true,
    value(this: Promise<unknown>, onEnd?: () => void) {
      return passedOn(this, Promise.prototype.finally.call(this, onEnd))
    },
  },
})

/**
 * `ends` gets each promise to which `then` or `finally` passes this one's error on, until code
 * looks at that too. Its error is no unhandled rejection, so the caller must await what is left.
 */
export function onObserved(
  promise: Promise<unknown>,
  listener: () => void,
  ends?: Set<Promise<unknown>>,
): void {
  listeners.set(promise, { onObserved: listener, ends })
  Object.setPrototypeOf(promise, observable)
}

function passedOn(from: Promise<unknown>, next: Promise<unknown>): Promise<unknown> {
  const ends = listeners.get(from)?.ends
  if (ends === undefined) return next
  next.catch(() => {})
  ends.add(next)
  onObserved(next, () => ends.delete(next), ends)
  return next
}
