// KafkaJS's `KafkaConfig`, and the code that creates a Klamm `ClientCore` from it.

import type { Clock } from '@klamm/base/env'
import { simulatedClient } from '@klamm/base/env'
import type { OpenSocket, TlsConnectOptions } from '@klamm/base/node'
import { type ClientOwner, type Closing, ownedClient, requireOpenOwner } from '../client-owner.ts'
import { type ClientCore, openCore } from '../core.ts'
import { networkFromSocketFactory } from '../default-env.ts'
import type { ClientEnv } from '../env.ts'
import type { Kafka } from '../kafka.ts'
import type { RequestObserver } from '../network/call.ts'
import type { KafkaOptions } from '../options.ts'
import type { logLevel } from './constants.ts'
import { KafkaJSNonRetriableError } from './errors.ts'
import { type Logger, type logCreator, toKlammLogger } from './logger.ts'
import { foreverMs, type RetryOptions } from './retries.ts'
import { type Mechanism, ourSasl, type SASLOptions } from './sasl.ts'
import { asKafkaJsError } from './translation.ts'

/** Returns the bootstrap servers, as `host:port`. */
export type BrokersFunction = () => string[] | Promise<string[]>

/** Where a socket factory must connect to, and what it must call once it has. */
export interface ISocketFactoryArgs {
  host: string
  port: number
  ssl: TlsConnectOptions
  onConnect: () => void
}

/** Opens the socket to a broker; the `socketFactory` option. */
export type ISocketFactory = (args: ISocketFactoryArgs) => ReturnType<OpenSocket>

/** Options of the `Kafka` constructor. */
export interface KafkaConfig {
  /** Bootstrap servers, or a function that is called on each connect to get them. */
  brokers: readonly string[] | BrokersFunction
  ssl?: TlsConnectOptions | boolean
  sasl?: SASLOptions | Mechanism
  clientId?: string
  /** In ms. Default: 1 s. */
  connectionTimeout?: number
  authenticationTimeout?: number
  reauthenticationThreshold?: number
  /** In ms. Default: 30 s. */
  requestTimeout?: number
  /** False disables the request timeout. */
  enforceRequestTimeout?: boolean
  retry?: RetryOptions
  /** Creates the sockets to brokers; may return any stream that KafkaJS accepts. */
  socketFactory?: ISocketFactory
  /** Default: `logLevel.INFO`. */
  logLevel?: logLevel
  /** Creates the log function. Default: logs to the console. */
  logCreator?: logCreator
  /** Same as `KafkaOptions.env`: for in-process networks and tests. */
  env?: Partial<ClientEnv>
}

/** State shared by all clients of one `Kafka`. */
export interface Shared {
  readonly config: KafkaConfig
  readonly clock: Clock
  readonly logger: Logger
}

/** In a simulation, replaces the brokers of `config`, and how to reach them, with the caller's. */
export function configOfCaller(config: KafkaConfig): KafkaConfig {
  const client = simulatedClient(true) as Kafka | undefined
  if (client === undefined || config.env?.network !== undefined) return config
  const { brokers, env } = client.origin().options
  const { ssl: _ssl, sasl: _sasl, socketFactory: _socketFactory, ...rest } = config
  return { ...rest, brokers: [brokers].flat(), env: { ...env } }
}

/** Settings specific to one producer, consumer or admin. */
export interface ClientSettings {
  readonly retry: RetryOptions
  readonly metadataMaxAge?: number | undefined
  readonly logger: Logger
  readonly observer: RequestObserver
  /**
   * Lets an embedded cluster close the client. Set if `socketFactory` comes from such a cluster.
   */
  readonly closing?: Closing
}

/**
 * Returns the bootstrap servers. If `brokers` is a function, it is called each time a client
 * connects.
 */
export function brokersOf({ brokers }: KafkaConfig): readonly string[] | Promise<string[]> {
  return typeof brokers === 'function' ? Promise.resolve().then(brokers) : brokers
}

/** Throws KafkaJSNonRetriableError if an option is invalid. */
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
    logger: toKlammLogger(logger),
    ...(metadataMaxAge === undefined ? {} : { metadataMaxAgeMs: metadataMaxAge }),
    ...networkOf(config),
    ...(config.sasl && { sasl: ourSasl(config.sasl, brokers[0] ?? '', logger) }),
  }
  const clientOwner = ownerOf(config)
  try {
    requireOpenOwner(clientOwner)
    const core = openCore(options, observer)
    clientOwner?.adopt(ownedClient(core, closing))
    return core
  } catch (error) {
    throw asKafkaJsError(error)
  }
}

/** The cluster whose `socketFactory` the config has. */
function ownerOf({ socketFactory }: KafkaConfig): ClientOwner | undefined {
  return (socketFactory as { readonly clientOwner?: ClientOwner } | undefined)?.clientOwner
}

function connectionTimeoutOf({ connectionTimeout = 1_000 }: KafkaConfig): number {
  return connectionTimeout
}

function networkOf(config: KafkaConfig): Pick<KafkaOptions, 'env' | 'ssl'> {
  const { socketFactory, ssl, env = {} } = config
  if (socketFactory === undefined) return { env, ...(ssl === undefined ? {} : { ssl }) }
  const network = networkFromSocketFactory((address, onConnect) => {
    if (address.kind !== 'tcp')
      throw new KafkaJSNonRetriableError('socketFactory does not support unix: addresses')
    const { host, port } = address
    // KafkaJS passes the `ssl` option through unchanged, despite its types.
    return socketFactory({ host, port, ssl: (ssl ?? null) as TlsConnectOptions, onConnect })
  }, connectionTimeoutOf(config))
  const clock = ownerOf(config)?.clock
  return { env: { network, ...(clock && { clock }), ...env } }
}
