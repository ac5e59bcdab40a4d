// Starts one broker inside a service, from the options and the environment.

import { resolve } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import type { ApplicationLogger, LogLevel } from '@klamm/base/node'
import { levelOf, logWriter } from '../config/application-logger.ts'
import { readEnvironment, type Variables } from '../hosts/broker-environment.ts'
import { brokerSettings } from '../hosts/broker-settings.ts'
import type { BrokerMode } from './host-launch.ts'
import { ServiceBroker } from './service-broker.ts'

/** Each option may be undefined; its environment variable or its default then applies. */
type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined }

/**
 * The keys of the broker file (docs/reference/broker-file.md), and `mode`, `logger` and `env`.
 * `id`, `cluster`, `voters` and `dataDirectory` are required here or in the environment.
 */
export type BrokerOptions = Optional<{
  /** Unique in the cluster. `hostname` takes the number at the end of the host name. */
  id: number | 'hostname'
  /** From `klamm cluster new-id`; the same for all instances. */
  cluster: string
  /** Peer addresses by broker id: `{ 0: 'a:9192', … }` or `'0@a:9192,…'`. Usually three. */
  voters: Readonly<Record<number, string>> | string
  dataDirectory: string
  /** Another name for `dataDirectory`. */
  data: string
  /** Whether the voters create a new cluster if all their directories are empty. Default: true. */
  bootstrap: boolean
  /** The failure domain. Default: a zone of its own. */
  zone: string
  /** The listener for the other instances; by default at this broker's address in `voters`. */
  peers: Optional<{
    listen: string
    advertise: string
    /** At least 32 random characters, the same for all instances. An alternative to `tls`. */
    secret: string
    previousSecret: string
    tls: Optional<{
      keystore: string
      keystorePassword: string
      keyPassword: string
      truststore: string
      truststorePassword: string
      name: string
    }>
  }>
  /** A listener for other programs. `client()` does not need one. */
  clients: Optional<{
    listen: string
    advertise: string
    protocol: 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL'
  }>
  users: readonly { readonly name: string; readonly password: string }[]
  allowUnauthenticated: boolean | 'metrics'
  durability: 'fsync' | 'os'
  /** Default: the level of `logger`, or `info`. */
  logLevel: LogLevel
  /** `host:port` for `/metrics`, `/livez`, `/readyz` and `/healthz`. Default: no HTTP listener. */
  metrics: string
  metricsToken: string
  slowRequestMs: number
  /** Broker configs, by their Kafka names. */
  config: Readonly<Record<string, string | number | boolean>>
  /** `worker` (default): the broker runs in a worker thread. `inline`: on this event loop. */
  mode: BrokerMode
  /** A pino-compatible logger. Default: lines of JSON on standard error. */
  logger: ApplicationLogger
  /** The source of `KLAMM_BROKER_*` variables, which options override. Default: `process.env`. */
  env: Variables
}>

/**
 * Starts a broker that forms a cluster with the brokers of the service's other instances. Resolves
 * without waiting for those brokers; use `ready()` to wait. Rejects with ConfigError for problems
 * that the operator can fix, such as an invalid option, a port in use or a data directory of
 * another cluster.
 */
export async function startBroker(given: BrokerOptions = {}): Promise<ServiceBroker> {
  if (typeof given !== 'object' || given === null)
    throw new ConfigError(`the options of startBroker must be an object, got ${typeof given}`)
  const { mode = 'worker', logger, env = process.env, ...options } = given
  if (mode !== 'worker' && mode !== 'inline')
    throw new ConfigError(`mode must be 'worker' or 'inline', got '${mode}'`)
  const onLog = logWriter(logger)
  const environment = readEnvironment(env)
  const logLevel =
    options.logLevel ?? ('logLevel' in environment.values ? undefined : levelOf(logger))
  const settings = brokerSettings({ environment, options: { ...options, logLevel } })
  // The application may change its working directory before the broker is restarted.
  const dataDirectory = resolve(settings.dataDirectory)
  return await ServiceBroker.start(mode, { ...settings, dataDirectory }, onLog)
}
