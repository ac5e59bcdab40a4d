// KafkaJS's clients are plain objects of closures, so programs destructure, spread and proxy them.

/** Gives `client` an own, enumerable copy of each method of its class that needs no `this`. */
export function withBoundMethods<T extends object>(client: T): T {
  const methods: Record<string, (...args: unknown[]) => unknown> = Object.getPrototypeOf(client)
  for (const name of Object.getOwnPropertyNames(methods)) {
    if (name === 'constructor') continue
    // Looked up at each call, so that a later spy on the prototype takes effect.
    Object.assign(client, { [name]: (...args: unknown[]) => methods[name]?.apply(client, args) })
  }
  return client
}
