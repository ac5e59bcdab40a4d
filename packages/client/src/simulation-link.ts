// What the client and `simulate` know of each other.

import { simulatedClient } from '@klamm/base/env'
import type { Diagnostics } from './diagnostics.ts'

/** Lets a simulation see what a program does with its client, and inject faults there. */
export interface ClientProbe {
  readonly diagnostics: Diagnostics
  /** Wraps these methods, between which the body of a `for await` loop runs. */
  watch(source: { take(): unknown; finish(): void }, groupId: string | undefined): void
  /** Wraps the methods of a new backend of BullMQ. */
  watchBullmq(backend: ProbedBackend): void
}

export interface ProbedBackend {
  readonly backend: object
  readonly queue: string
  readonly isWorker: boolean
  /** BullMQ's own copy of the user's options. */
  readonly options: {
    readonly lockDuration?: number
    readonly stalledInterval?: number
    readonly maxStalledCount?: number
    telemetry?: object
  }
}

/** Simulated processes share their modules, but each needs its own state of a definition. */
export function perProcess<T>(create: () => T, isSeparate = true): () => T {
  const real = create()
  let simulated: WeakMap<object, T> | undefined
  return () => {
    const process = isSeparate ? simulatedClient() : undefined
    if (process === undefined) return real
    simulated ??= new WeakMap()
    const state = simulated.getOrInsertComputed(process, () => create())
    return state
  }
}
