// What the client and `simulate` know of each other. The symbol is global, because bundlers
// duplicate modules.

import type { Diagnostics } from './diagnostics.ts'

/** Lets a simulation see what a program does with its client, and inject faults there. */
export interface ClientProbe {
  readonly diagnostics: Diagnostics
  /** Wraps these methods, between which the body of a `for await` loop runs. */
  watch(source: { take(): unknown; finish(): void }, groupId: string | undefined): void
}

/** Set by the first simulation. Returns the default client of the simulated process that calls. */
export const simulatedClient: unique symbol = Symbol.for('klamm.simulatedClient')
export const simulationHook = globalThis as {
  /** With `exceptInReal`, the work of a `real` call gets undefined. */
  [simulatedClient]?: (exceptInReal?: boolean) => object | undefined
}

/** Simulated processes share their modules, but each needs its own state of a definition. */
export function perProcess<T>(create: () => T, isSeparate = true): () => T {
  const real = create()
  let simulated: WeakMap<object, T> | undefined
  return () => {
    const process = isSeparate ? simulationHook[simulatedClient]?.() : undefined
    if (process === undefined) return real
    simulated ??= new WeakMap()
    const state = simulated.get(process) ?? create()
    simulated.set(process, state)
    return state
  }
}
