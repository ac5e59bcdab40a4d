// Keeps concurrent calls of `add` or `signal` in order. A schema that returns a promise takes more
// microtasks for one value than for another, even if it waits for nothing.

import { nextTick } from 'node:process'

let earlier: Promise<void> | undefined

/** Resolves after the earlier values, except those that wait for I/O or a timer. */
export function inCallOrder<T>(value: T | Promise<T>): T | Promise<T> {
  if (earlier === undefined && !(value instanceof Promise)) return value
  const result = Promise.all([value, earlier]).then(() => value)
  // A tick that a microtask has asked for comes after all microtasks.
  const idle = (): Promise<void> => new Promise(resolve => nextTick(resolve))
  const turn = Promise.resolve(earlier).then(async () => {
    await Promise.race([Promise.allSettled([result]), idle()])
    if (earlier === turn) earlier = undefined
  })
  earlier = turn
  return result
}
