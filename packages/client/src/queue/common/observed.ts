// Tells whether any code has asked for the outcome of a promise. Job threads import this file.

const listeners = new WeakMap<object, () => void>()

// `await`, `then` and the combinators all read `constructor`. A subclass would take further ticks
// to settle, and a property of the promise itself would make V8 slow down all promises.
const observable: object = Object.create(Promise.prototype, {
  constructor: {
    get(this: object) {
      listeners.get(this)?.()
      return Promise
    },
  },
})

export function onObserved(promise: Promise<unknown>, listener: () => void): void {
  listeners.set(promise, listener)
  Object.setPrototypeOf(promise, observable)
}
