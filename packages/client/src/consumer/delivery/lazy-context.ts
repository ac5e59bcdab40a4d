// A handler's context, whose members report when they are read. V8 allocates the getter of an
// object literal in the old generation, so the batch that its closure can reach would survive until
// a full collection. These getters are shared, and find their closures in the context.

const readers = Symbol('readers')
const descriptors: Record<string, PropertyDescriptor> = {}

type Readers<T> = { readonly [Name in keyof T]: () => T[Name] }

/** The members are own and enumerable, so `{ ...context }` reads and has them. */
export function lazyContext<T>(members: Readers<T>): T {
  const context = Object.defineProperty({}, readers, { value: members })
  for (const name in members) {
    descriptors[name] ??= descriptorOf(name)
    Object.defineProperty(context, name, descriptors[name])
  }
  return context as T
}

function descriptorOf(name: string): PropertyDescriptor {
  function get(this: { readonly [readers]: Readers<Record<string, unknown>> }): unknown {
    return this[readers][name]?.()
  }
  return { get, enumerable: true, configurable: true }
}
