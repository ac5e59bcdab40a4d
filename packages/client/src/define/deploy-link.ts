// What definitions and `checkDeploy` know of each other. The symbols are global, because bundlers
// duplicate modules.

import { invalid } from '../errors.ts'
import type { DefinedSchedulers, DefinedTarget } from '../queue/definitions/definitions.ts'
import type { Declared } from '../queue/setup/subscriptions.ts'
import type { ReplayOptions } from '../queue/types/replay-types.ts'
import type { Serde } from '../serde/serde.ts'
import type { JobKind } from './job-kind.ts'
import type { QueueValues } from './threads.ts'

/** A queue has its `QueueCode` here, and a topic a function from the arguments of `subscribe`. */
export const deployLink: unique symbol = Symbol.for('klamm.deployLink')

export interface QueueCode {
  readonly target: DefinedTarget
  readonly kinds: ReadonlyMap<string, JobKind>
  readonly values: QueueValues
  readonly replay: ReplayOptions
  readonly schemaWaitMs: number | undefined
  readonly hasOnFailure: boolean
  readonly schedulers: DefinedSchedulers | undefined
  readonly data?: Serde<unknown> | undefined
  readonly subscriber?: Declared & { readonly unnamed: string | undefined }
}

/** Set by the first dry run. If the current code belongs to one, ends that and returns true. */
export const endDryRun: unique symbol = Symbol.for('klamm.endDryRun')
export const dryRunHook = globalThis as { [endDryRun]?: () => boolean }

/** A dry run gets no client, so it neither reaches a cluster nor starts a broker. */
export function unlessDryRun<T>(client: () => Promise<T>): () => Promise<T> {
  return () =>
    dryRunHook[endDryRun]?.()
      ? Promise.reject(invalid('checkDeploy lets no handler use a queue or topic outside a step'))
      : client()
}

/** Handlers often do not await these, so in a dry run they stay pending and never reject. */
export function pendingInDryRun<Methods extends object>(methods: Methods): Methods {
  const guarded = Object.entries(methods).map(([name, method]) => [
    name,
    (...args: unknown[]) => (dryRunHook[endDryRun]?.() ? new Promise(() => {}) : method(...args)),
  ])
  return Object.fromEntries(guarded)
}
