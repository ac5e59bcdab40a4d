// Finds the cluster of a queue definition that was given no client. Loads the broker only if it has
// to start one.

import { nodeClock } from '@klamm/base/clock'
import { ConfigError, checkOptions, simulatedClient } from '@klamm/base/env'
import type { ApplicationLogger } from '@klamm/base/node'
import type { Kafka } from '@klamm/client'
import {
  declareForProcess,
  forbidDevelopmentDirectory,
  newestTestCluster,
  offerBroker,
  processDefaults,
} from './process-defaults.ts'
import type { ServiceBroker } from './service-broker.ts'
import { checkHandleSignals } from './service-settings.ts'

/** Options of `defaultBroker`. They hold for the process, also if its broker already runs. */
export interface DefaultBrokerOptions {
  /** @internal Has no effect. */
  readonly defaults?: string | undefined
  /** A logger such as pino, winston or `console`. Default: lines of JSON on standard error. */
  readonly logger?: ApplicationLogger | undefined
  /** With false, Klamm listens to SIGTERM and SIGINT only after `closeOnSignal`. Default: true. */
  readonly handleSignals?: boolean | undefined
  /**
   * With false, this process never stores jobs in `.klamm-dev`: without `KLAMM_BROKER_*` variables,
   * this call and those of all queue definitions reject with ConfigError. Default: true.
   */
  readonly allowDevelopmentDirectory?: boolean | undefined
}

/**
 * Resolves with the client that queue definitions use, for transactions, topics and the outbox:
 * that of the newest open test cluster, or else of `defaultBroker()`. It is the same object until
 * its cluster is closed or reset. In a simulation, it is the client of the program that calls.
 */
export async function defaultClient(): Promise<Kafka> {
  const simulated = simulatedClient()
  if (simulated !== undefined) return simulated as Kafka
  const { testClusters, brokers } = processDefaults()
  if (testClusters.size + brokers.size === 0) await afterImports()
  return newestTestCluster()?.() ?? (await defaultBroker()).definitionsClient()
}

/** Like `defaultBroker()`, with options. */
export function defaultBroker(options: DefaultBrokerOptions): Promise<ServiceBroker>
/**
 * Resolves with the broker that queue definitions use, for `health()`, `closeOnSignal()` or the
 * console. That is the oldest open broker of `startBroker`, or one that stands for an open test
 * cluster. Otherwise it starts a broker from the `KLAMM_BROKER_*` variables, or in development on
 * `.klamm-dev` at the workspace's root. Such a broker closes when the process has nothing left to
 * do. Rejects with ConfigError in production if no variable says where jobs are stored.
 */
export function defaultBroker(): Promise<ServiceBroker>
export async function defaultBroker(options?: DefaultBrokerOptions): Promise<ServiceBroker> {
  if (simulatedClient() !== undefined)
    throw new ConfigError('a simulated program has no default broker; use defaultClient()')
  // Programs also pass this function as a callback.
  if (typeof options === 'object') checkOptions('defaultBroker', options)
  const isAllowed: unknown = options?.allowDevelopmentDirectory ?? true
  if (typeof isAllowed !== 'boolean')
    throw new ConfigError(`allowDevelopmentDirectory must be a boolean, got ${typeof isAllowed}`)
  if (!isAllowed) forbidDevelopmentDirectory()
  const hasChanged = options ? declare(options) : false
  const broker = await findBroker()
  if (hasChanged) broker.reconfigure()
  return broker
}

function declare({ handleSignals, logger }: DefaultBrokerOptions): boolean {
  checkHandleSignals(handleSignals)
  const methods = ['debug', 'info', 'warn', 'error'] as const
  const isUsable = methods.every(name => typeof logger?.[name] === 'function')
  if (logger !== undefined && !isUsable)
    process.emitWarning(`defaultBroker ignores a logger without the methods ${methods.join(', ')}`)
  return declareForProcess({ handleSignals, logger: isUsable ? logger : undefined })
}

async function findBroker(): Promise<ServiceBroker> {
  if (processDefaults().brokers.size === 0) await afterImports()
  if (processDefaults().closing !== undefined) await processDefaults().closing
  const defaults = processDefaults()
  const [oldest] = defaults.brokers
  if (oldest !== undefined) return await oldest
  const tested = newestTestCluster()
  if (tested !== undefined) return await tested.broker()
  if (defaults.obstacle !== undefined)
    throw new ConfigError(`this process cannot use a queue: ${defaults.obstacle}`)
  defaults.onDemand = import('./on-demand.ts').then(({ startOnDemand }) => startOnDemand())
  return await offerBroker(defaults.onDemand)
}

/** A module may start a worker at its import, before the main module calls `startBroker`. */
function afterImports(): Promise<void> {
  return nodeClock.sleep(0)
}
