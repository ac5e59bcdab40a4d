// `ClientCore` holds the components that producers, consumers and admin clients all need, such as
// connections and the metadata cache. Each client has its own `ClientCore`, so closing one client
// does not affect the others.

import { once, TaskScope } from '@klamm/base/env'
import { environmentOf } from './default-env.ts'
import { type Diagnostics, diagnostics } from './diagnostics.ts'
import type { ClientEnv } from './env.ts'
import { ClusterProblem } from './metadata/cluster-problem.ts'
import { Coordinators } from './metadata/coordinators.ts'
import { Metadata } from './metadata/metadata.ts'
import { type BrokerAccess, Brokers } from './network/brokers.ts'
import type { RequestObserver } from './network/call.ts'
import type { SharedBrokers } from './network/shared-brokers.ts'
import { type KafkaOptions, type ResolvedOptions, resolveOptions } from './options.ts'

export interface ClientCore extends AsyncDisposable {
  readonly env: ClientEnv
  readonly clientId: string
  readonly options: ResolvedOptions
  readonly brokers: BrokerAccess
  readonly metadata: Metadata
  readonly coordinators: Coordinators
  readonly problem: ClusterProblem
  readonly diagnostics: Diagnostics
  /**
   * Owns all background tasks. Its signal aborts when the core is disposed of or
   * `KafkaOptions.signal` fires; the client built on the core then closes itself.
   */
  readonly scope: TaskScope
  /** Closes all connections and stops background tasks, without waiting for brokers. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Does not connect. Throws ERR_INVALID_ARGUMENT if an option is invalid. With `shared`, the core
 * uses those connections instead of its own.
 */
export function openCore(
  given: KafkaOptions,
  observer?: RequestObserver,
  shared?: SharedBrokers,
): ClientCore {
  const options = resolveOptions(given)
  const env = environmentOf(given, options.connectionTimeoutMs)
  const { clientId, requestTimeoutMs, retry, metadataMaxAgeMs, signal } = options
  const scope = new TaskScope((task, error) =>
    env.log.error('background task failed', { task, error }),
  )
  const onStaleMetadata = (): void => metadata.invalidate()
  const onSilent = (): void => metadata.look()
  const ofBrokers = { env, ...options, onStaleMetadata, onSilent, observer }
  const brokers = shared?.join(ofBrokers) ?? new Brokers(ofBrokers)
  const hasStatedTimeout = given.requestTimeoutMs !== undefined
  const problem = new ClusterProblem({ env, brokers, scope, hasStatedTimeout })
  const metadata: Metadata = new Metadata({
    env,
    brokers,
    problem,
    scope,
    metadataMaxAgeMs,
    requestTimeoutMs,
    retry,
  })
  const coordinators = new Coordinators({ env, brokers, problem, scope, requestTimeoutMs, retry })
  const close = once(async () => {
    signal?.removeEventListener('abort', onAbort)
    metadata[Symbol.dispose]()
    await Promise.all([brokers[Symbol.asyncDispose](), scope[Symbol.asyncDispose]()])
  })
  const onAbort = (): void => {
    close().catch((error: unknown) => env.log.error('failed to close the client', { error }))
  }
  if (signal?.aborted === true) onAbort()
  else signal?.addEventListener('abort', onAbort)
  return {
    env,
    clientId,
    options,
    brokers,
    metadata,
    coordinators,
    problem,
    diagnostics: env.probe?.diagnostics ?? diagnostics,
    scope,
    [Symbol.asyncDispose]: close,
  }
}
