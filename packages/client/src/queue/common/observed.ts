// Tells whether any code has asked for the outcome of a promise. Job threads import this file.

/** `handlesError`: the code has passed a function for a rejection, as `catch` and `race` do. */
type Listener = (handlesError: boolean) => void

const listeners = new WeakMap<object, Listener>()

// `await`, `then` and the combinators all read `constructor`. A subclass would take further ticks
// to settle, and a property of the promise itself would make V8 slow down all promises.
const observable: object = Object.create(Promise.prototype, {
  constructor: {
    get(this: object) {
      listeners.get(this)?.(false)
      return Promise
    },
  },
  // biome-ignore lint/suspicious/noThenProperty: it is the prototype of promises
  then: {
    writable: true,
    value(this: Promise<unknown>, onValue?: () => unknown, onError?: () => unknown) {
      if (typeof onError === 'function') listeners.get(this)?.(true)
      return Promise.prototype.then.call(this, onValue, onError)
    },
  },
})

export function onObserved(promise: Promise<unknown>, listener: Listener): void {
  listeners.set(promise, listener)
  Object.setPrototypeOf(promise, observable)
}
