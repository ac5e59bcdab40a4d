// How code without a client finds the simulation that it runs in.

/** With `exceptInReal`, the work of a `real` call gets undefined. */
type FindClient = (exceptInReal?: boolean) => object | undefined

/** Global while a simulation runs, because bundlers duplicate modules. */
const key: unique symbol = Symbol.for('klamm.simulatedClient')
const shared = globalThis as { [key]?: FindClient }

/** Stays after the simulation, so that no late call finds a real broker. */
let last: FindClient | undefined

/** The default client of the simulated process that calls, if any. */
export const simulatedClient: FindClient = exceptInReal => (shared[key] ?? last)?.(exceptInReal)

/** Call the result when no simulation runs any more. */
export function offerSimulatedClients(find: FindClient): () => void {
  shared[key] = last = find
  return () => void Reflect.deleteProperty(shared, key)
}
