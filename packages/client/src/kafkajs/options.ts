// What a program gives to KafkaJS's `Kafka`, and the client of ours that comes of it.

import type { Clock } from '@klamm/base/env'
import type { OpenSocket, TlsConnectOptions } from '@klamm/base/node'
import { type ClientOwner, type Closing, demandOpenOwner, ownedClient } from '../client-owner.ts'
import { type ClientCore, openCore } from '../core.ts'
import { socketsBy } from '../default-env.ts'
import type { ClientEnv } from '../env.ts'
import type { RequestObserver } from '../network/call.ts'
import type { KafkaOptions } from '../options.ts'
import type { logLevel } from './constants.ts'
import { KafkaJSNonRetriableError } from './errors.ts'
import { type Logger, type logCreator, ourLogger } from './logger.ts'
import { foreverMs, type RetryOptions } from './retries.ts'
import { type Mechanism, ourSasl, type SASLOptions } from './sasl.ts'
import { asKafkaJsError } from './translation.ts'

export type BrokersFunction = () => string[] | Promise<string[]>

export interface ISocketFactoryArgs {
  host: string
  port: number
  ssl: TlsConnectOptions
  onConnect: () => void
}

export type ISocketFactory = (args: ISocketFactoryArgs) => ReturnType<OpenSocket>

export interface KafkaConfig {
  /** A function is asked at each connect. */
  brokers: readonly string[] | BrokersFunction
  ssl?: TlsConnectOptions | boolean
  sasl?: SASLOptions | Mechanism
  clientId?: string
  /** In ms; 1 s when left out. */
  connectionTimeout?: number
  authenticationTimeout?: number
  reauthenticationThreshold?: number
  /** In ms; 30 s when left out. */
  requestTimeout?: number
  /** False: answers are waited for as long as it takes. */
  enforceRequestTimeout?: boolean
  retry?: RetryOptions
  /** Makes the sockets to brokers: any stream that KafkaJS would take. */
  socketFactory?: ISocketFactory
  /** `logLevel.INFO` when left out. */
  logLevel?: logLevel
  /** Where log entries go; to the console when left out. */
  logCreator?: logCreator
  /** As in our own options: for in-process networks and tests. */
  env?: Partial<ClientEnv>
}

/** What a `Kafka` gives to everything that is made from it. */
export interface Shared {
  readonly config: KafkaConfig
  readonly clock: Clock
  readonly logger: Logger
}

/** What is a producer's, consumer's or admin's own. */
export interface ClientSettings {
  readonly retry: RetryOptions
  readonly metadataMaxAge?: number | undefined
  readonly logger: Logger
  readonly observer: RequestObserver
  /** How an embedded cluster closes the client, if the `socketFactory` is that cluster's. */
  readonly closing?: Closing
}

/** Throws KafkaJSNonRetriableError for options that this entry does not have. */
export function demandSupported(given: object, names: readonly string[]): void {
  for (const name of names) {
    const value = (given as Readonly<Record<string, unknown>>)[name]
    if (value === undefined || value === null) continue
    throw new KafkaJSNonRetriableError(`${name} is not supported by @klamm/client/kafkajs yet`)
  }
}

/** Those of one connect. */
export function brokersOf({ brokers }: KafkaConfig): readonly string[] | Promise<string[]> {
  return typeof brokers === 'function' ? Promise.resolve().then(brokers) : brokers
}

/** Throws KafkaJSNonRetriableError for options that make no sense. */
export function openClient(
  { config }: Shared,
  brokers: readonly string[],
  { retry, metadataMaxAge, logger, observer, closing }: ClientSettings,
): ClientCore {
  const { clientId = 'kafkajs', enforceRequestTimeout = true } = config
  const { initialRetryTime: initialMs = 300, maxRetryTime = 30_000 } = retry
  const options: KafkaOptions = {
    clientId,
    brokers,
    connectionTimeoutMs: connectionTimeoutOf(config),
    requestTimeoutMs: enforceRequestTimeout ? (config.requestTimeout ?? 30_000) : foreverMs,
    retry: { initialMs, maxMs: Math.max(initialMs, maxRetryTime) },
    logger: ourLogger(logger),
    ...(metadataMaxAge === undefined ? {} : { metadataMaxAgeMs: metadataMaxAge }),
    ...networkOf(config),
    ...(config.sasl && { sasl: ourSasl(config.sasl, brokers[0] ?? '', logger) }),
  }
  const { clientOwner } = (config.socketFactory ?? {}) as { readonly clientOwner?: ClientOwner }
  try {
    demandOpenOwner(clientOwner)
    const core = openCore(options, observer)
    clientOwner?.adopt(ownedClient(core, closing))
    return core
  } catch (error) {
    throw asKafkaJsError(error)
  }
}

function connectionTimeoutOf({ connectionTimeout = 1_000 }: KafkaConfig): number {
  return connectionTimeout
}

function networkOf(config: KafkaConfig): Pick<KafkaOptions, 'env' | 'ssl'> {
  const { socketFactory, ssl, env = {} } = config
  if (socketFactory === undefined) return { env, ...(ssl === undefined ? {} : { ssl }) }
  const network = socketsBy((address, onConnect) => {
    if (address.kind !== 'tcp') throw new KafkaJSNonRetriableError('a socketFactory knows no paths')
    const { host, port } = address
    // KafkaJS gives on what the program said, whatever its types say.
    return socketFactory({ host, port, ssl: (ssl ?? null) as TlsConnectOptions, onConnect })
  }, connectionTimeoutOf(config))
  return { env: { network, ...env } }
}
