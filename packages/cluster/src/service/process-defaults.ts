// The brokers and test clusters of this process that queue definitions may use. They are kept on
// the global object, because bundlers and hot reloading load this module more than once.

import { ConfigError } from '@klamm/base/env'
import type { ApplicationLogger } from '@klamm/base/node'
import type { Kafka } from '@klamm/client'
import type { ServiceBroker } from './service-broker.ts'
import type { ServiceClientOptions } from './service-client.ts'
import { type OfferedCluster, offerToThreads } from './threads/thread-offer.ts'

interface OpenTestCluster {
  /** The client of queue definitions, or with options a new one. */
  (options?: ServiceClientOptions): Kafka
  readonly clusterId: string
  /** The result of `defaultBroker`. */
  readonly broker: () => Promise<ServiceBroker>
}

/** The options that `defaultBroker` has got. */
interface ProcessOptions {
  readonly handleSignals?: boolean | undefined
  readonly logger?: ApplicationLogger | undefined
}

interface ProcessDefaults {
  declared?: ProcessOptions
  /** The newest is last. */
  readonly testClusters: Set<OpenTestCluster>
  /** The brokers that are starting or open. The oldest is first. */
  readonly brokers: Set<Promise<ServiceBroker>>
  /** The one of `brokers` that was started on demand. */
  onDemand?: Promise<ServiceBroker> | undefined
  /** Why none may be started on demand: a late job must not go to another data directory. */
  obstacle?: string | undefined
  /** Whether the process has ever started a broker or a test cluster. */
  hasStarted?: boolean
  /** Set while `onDemand` runs on the development directory. */
  developmentDirectory?: string | undefined
  /** Set while `onDemand` closes because that was deleted. Calls wait, and start another. */
  closing?: Promise<void> | undefined
  forbidsDevelopmentDirectory?: boolean
  endOfferToThreads?: (() => void) | undefined
}

const key = Symbol.for('klamm.defaults')

let known: ProcessDefaults = { testClusters: new Set(), brokers: new Set() }

export function processDefaults(): ProcessDefaults {
  known = Reflect.get(globalThis, key) ?? known
  return known
}

/** Vitest and Jest, but not the processes that their tests start. */
export function isInTestRunner(): boolean {
  return '__vitest_worker__' in globalThis || Symbol.for('jest-native-promise') in globalThis
}

export function newestTestCluster(): OpenTestCluster | undefined {
  return [...processDefaults().testClusters].at(-1)
}

/** Throws ConfigError if the process already uses the directory. */
export function forbidDevelopmentDirectory(): void {
  const defaults = processDefaults()
  defaults.forbidsDevelopmentDirectory = true
  publish(defaults)
  if (defaults.developmentDirectory === undefined) return
  throw new ConfigError(
    'allowDevelopmentDirectory is false, but this process already stores jobs in ' +
      `${defaults.developmentDirectory}: set KLAMM_BROKER_DATA_DIRECTORY`,
  )
}

/** An undefined option keeps its value. Returns whether any has changed. */
export function declareForProcess(options: ProcessOptions): boolean {
  const defaults = processDefaults()
  const changes = Object.entries(options).filter(
    ([name, value]) => value !== undefined && value !== Reflect.get(defaults.declared ?? {}, name),
  )
  if (changes.length === 0) return false
  defaults.declared = { ...defaults.declared, ...Object.fromEntries(changes) }
  publish(defaults)
  return true
}

/** Once all brokers and clusters have closed, only the options stay on the global object. */
function publish(defaults: ProcessDefaults): void {
  const hasCluster = defaults.testClusters.size + defaults.brokers.size > 0
  if (hasCluster) {
    defaults.hasStarted = true
    // No broker runs on Deno, whose channels differ.
    if (!('Deno' in globalThis)) defaults.endOfferToThreads ??= offerToThreads(clusterForThreads)
  } else {
    defaults.endOfferToThreads?.()
    defaults.endOfferToThreads = undefined
  }
  if (hasCluster || defaults.declared || defaults.forbidsDevelopmentDirectory)
    Object.defineProperty(globalThis, key, { value: defaults, configurable: true })
  else if (processDefaults() === defaults) Reflect.deleteProperty(globalThis, key)
}

export async function clusterForThreads(): Promise<OfferedCluster> {
  const tested = newestTestCluster()
  if (tested !== undefined) return { client: tested(), id: -1, clusterId: tested.clusterId }
  const broker = await [...processDefaults().brokers][0]
  if (broker === undefined) throw new ConfigError('the broker of its process was closed')
  return { client: broker.definitionsClient(), id: broker.id, clusterId: broker.clusterId }
}

/** Offers a broker to queue definitions, until it has stopped. */
export function offerBroker(starting: Promise<ServiceBroker>): Promise<ServiceBroker> {
  const defaults = processDefaults()
  const withdraw = (obstacle: string): void => {
    defaults.brokers.delete(starting)
    publish(defaults)
    if (defaults.onDemand === starting) defaults.onDemand = undefined
    else defaults.obstacle = obstacle
  }
  defaults.brokers.add(starting)
  publish(defaults)
  starting.then(
    broker => broker.stopped.then(() => withdraw('its broker was closed; call startBroker again')),
    (error: Error) => withdraw(`startBroker has failed: ${error.message}`),
  )
  return starting
}

/** Returns the function that withdraws it. */
export function offerTestCluster(client: OpenTestCluster): () => void {
  const defaults = processDefaults()
  defaults.testClusters.add(client)
  publish(defaults)
  return () => {
    defaults.testClusters.delete(client)
    publish(defaults)
    defaults.obstacle = 'its test cluster was closed; use queues inside a test or hook'
  }
}
