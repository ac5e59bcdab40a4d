// How code without a client finds the simulation that it runs in. The symbol is global, because
// bundlers duplicate modules.

/** Set by the first simulation. Returns the default client of the simulated process that calls. */
export const simulatedClient: unique symbol = Symbol.for('klamm.simulatedClient')
export const simulationHook = globalThis as {
  /** With `exceptInReal`, the work of a `real` call gets undefined. */
  [simulatedClient]?: (exceptInReal?: boolean) => object | undefined
}
