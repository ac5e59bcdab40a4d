// Replaces a method or getter of a class until the change is undone.

/** Reverts a change. */
export type Undo = () => void

/** The method type `F`, with `this` typed as `T`. */
type Bound<T, F> = F extends (...args: infer A) => infer R ? (this: T, ...args: A) => R : never

/** Replaces a method with the one that `make` builds from the original. */
export function method<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  make: (original: T[K]) => Bound<T, T[K]>,
): Undo {
  const before = descriptorOf(prototype, name)
  Object.defineProperty(prototype, name, { ...before, value: make(before.value) })
  return () => Object.defineProperty(prototype, name, before)
}

/** Replaces a getter with the one that `make` builds from the original. */
export function getter<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  make: (original: (this: T) => T[K]) => (this: T) => T[K],
): Undo {
  const before = descriptorOf(prototype, name)
  const { get } = before
  if (get === undefined) throw new TypeError(`${String(name)} is not a getter`)
  Object.defineProperty(prototype, name, { ...before, get: make(get) })
  return () => Object.defineProperty(prototype, name, before)
}

/** Combines the `Undo` functions of several changes that together form one bug. */
export function together(...undos: readonly Undo[]): Undo {
  return () => {
    for (const undo of undos) undo()
  }
}

function descriptorOf(prototype: object, name: PropertyKey): PropertyDescriptor {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name)
  if (descriptor === undefined)
    throw new TypeError(`cannot patch ${String(name)}: no such property`)
  return descriptor
}
