// Combines a broker's settings from its config file, the environment and the options of
// `startBroker`, validates them and fills in the defaults.

import { addressText, ConfigError, checkOptions } from '@klamm/base/env'
import { isLoopback, type LogLevel } from '@klamm/base/node'
import { type ListenerPlan, type Tuning, tuningOf } from '@klamm/broker/config'
import type { BackupOptions } from '../config/backup-option.ts'
import { hostDefaults, replicationDefaults, serviceDefaults } from '../config/config-defaults.ts'
import { checkedConfig } from '../config/config-names.ts'
import { authenticates, checkedListeners } from '../config/listeners.ts'
import type { PlatformMarks } from '../config/platform-marks.ts'
import { defaultRegistryPort, planRegistry, type RegistryPlan } from '../config/registry-option.ts'
import type { Durability } from '../run/node-options.ts'
import {
  type BrokerValues,
  brokerSchema,
  fixedBrokerSchema,
  type TcpAddress,
} from './broker-schema.ts'
import { type BrokerSources, startValues, validated } from './broker-sources.ts'
import { fixedAddresses, joinAddresses, type PeerAddresses } from './peer-addresses.ts'

type PeerValues = NonNullable<BrokerValues['peers']>

/** Plain data but for `backup.credentials`, so that it can be sent to a thread. */
export type BrokerSettings = FixedSettings | JoinSettings

export interface FixedSettings extends CommonSettings {
  readonly brokerId: number
  readonly clusterId: string
  readonly join?: undefined
}

/** A broker whose ids are assigned, and kept in its data directory. */
export interface JoinSettings extends CommonSettings {
  readonly brokerId?: undefined
  readonly clusterId?: undefined
  /** Empty for an instance that is alone. */
  readonly join: readonly TcpAddress[]
  readonly expect: number | undefined
}

export type PeerCredentials = Pick<CommonSettings['peers'], 'tls' | 'secrets'>

interface CommonSettings extends Readonly<Tuning> {
  /** Default: true. */
  readonly mayBootstrap?: boolean
  /** The wall time in `bootstrap`, if it has one. */
  readonly bootstrapUntilMs?: number
  /** Set by the process that runs a broker with `peers.isPrivate`. */
  readonly privatePort?: PrivatePort | undefined
  /** Default: a zone of its own. */
  readonly zone: string | undefined
  readonly dataDirectory: string
  readonly listeners: readonly ListenerPlan[]
  readonly users: readonly { readonly name: string; readonly password: string }[]
  /** Without `tls` and `secrets`, any host that reaches the address can claim to be a broker. */
  readonly peers: {
    /** `withOwnAddress` fills in port 0, and a wildcard in `advertised`. */
    readonly listen: TcpAddress
    readonly advertised: TcpAddress
    readonly tls: PeerValues['tls']
    /** The shared secrets: `peers.secret` first, then `peers.previousSecret` if it is set. */
    readonly secrets?: readonly string[] | undefined
    /** Set if no setting names peers or their credentials, or opens the port to everyone. */
    readonly isPrivate?: true
  }
  /** Empty with `join`. */
  readonly voters: ReadonlyMap<number, TcpAddress>
  readonly durability: Durability
  readonly logLevel: LogLevel
  readonly metrics: TcpAddress | undefined
  readonly metricsToken: string | undefined
  readonly memoryBytes?: number | undefined
  readonly backup?: BackupOptions | undefined
  readonly marks?: PlatformMarks | undefined
  readonly schemaRegistry?: RegistryPlan | undefined
  readonly config: ReadonlyMap<string, string>
}

/**
 * Throws a ConfigError that names the key or environment variable, the problem and the expected
 * format.
 */
export function brokerSettings(sources: BrokerSources): BrokerSettings {
  checkOptions('brokerSettings', sources)
  const values = startValues(sources)
  const schema = hasFixedIds(values, sources) ? fixedBrokerSchema() : brokerSchema
  const data = validated(schema, values, sources)
  const config = checkedConfig(data.config)
  const listeners = listenersOf(config, data)
  const { id: brokerId, cluster: clusterId, join = [] } = data
  const isFixed = brokerId !== undefined && clusterId !== undefined
  const voters = new Map(Object.entries(data.voters ?? {}).map(([id, at]) => [Number(id), at]))
  if (isFixed && voters.size === 0) throw new ConfigError('voters must list at least one broker')
  const addresses = isFixed ? fixedAddresses(data, voters.get(brokerId)) : joinAddresses(data)
  const peers = peersOf(
    data,
    addresses,
    data.users.length > 0 || listeners.some(each => authenticates(each, config)),
  )
  checkMetricsAccess(data)
  const isAlone = isFixed ? voters.size === 1 && voters.has(brokerId) : join.length === 0
  if (data.backup?.restoreIfEmpty && !isAlone && (isFixed || data.backup.lease === false)) {
    throw new ConfigError(
      'backup.restoreIfEmpty is only for a single instance, or for a cluster with join and ' +
        'without backup.lease: false. Otherwise run "klamm restore" after the loss of all disks',
    )
  }
  // A broker that an application embeds with `startBroker` gets different defaults. A broker
  // without a client listener gets those defaults too, because only applications that call
  // `startBroker` can connect to it.
  const isOfService = sources.options !== undefined || listeners.length === 0
  const size = isFixed ? voters.size : (data.expect ?? 1)
  const defaults = isOfService ? serviceDefaults(size, config) : replicationDefaults(size)
  const expect = join.length === 0 ? 1 : data.expect
  return {
    ...(isFixed ? { brokerId, clusterId } : { join, expect }),
    mayBootstrap: data.bootstrap !== false,
    ...(typeof data.bootstrap === 'string' && { bootstrapUntilMs: Date.parse(data.bootstrap) }),
    zone: data.zone ?? (isFixed ? `broker-${brokerId}` : undefined),
    dataDirectory: data.dataDirectory,
    listeners,
    users: data.users,
    peers,
    voters,
    durability: data.durability,
    logLevel: data.logLevel,
    metrics: data.metrics,
    metricsToken: data.metricsToken,
    memoryBytes: data.memory,
    ...tuningOf(data),
    backup: data.backup,
    marks: sources.environment?.marks,
    schemaRegistry: registryOf(data, config, listeners),
    config: new Map([...hostDefaults, ...withAutopilot(defaults, data, config), ...config]),
  }
}

/** Whether the ids must be configured. Throws ConfigError if `join` is mixed with them. */
function hasFixedIds(values: Readonly<Record<string, unknown>>, sources: BrokerSources): boolean {
  const given = ['id', 'cluster', 'voters'].filter(key => values[key] !== undefined)
  if (values.join === undefined) {
    if (values.expect !== undefined)
      throw new ConfigError('expect needs join: the addresses at which the instances meet')
    return given.length > 0 || sources.options === undefined
  }
  if (given.length === 0) return false
  throw new ConfigError(
    `${given.join(', ')} must not be set together with join, which assigns the ids; ` +
      'a data directory keeps the ids that it has',
  )
}

/** With the autopilot, the replication defaults follow the size of the cluster. */
function withAutopilot(
  defaults: readonly (readonly [string, string])[],
  { id, autopilot, expect, dataInstances, replaceAfterMs }: BrokerValues,
  config: ReadonlyMap<string, string>,
): readonly (readonly [string, string])[] {
  const isOn = autopilot ?? (id === undefined || config.get('klamm.autopilot.enable') === 'true')
  if (!isOn) {
    if ((dataInstances ?? replaceAfterMs) === undefined) return defaults
    throw new ConfigError('dataInstances and replaceAfterMs need autopilot: true')
  }
  const following = new Map(replicationDefaults(1))
  const own = Object.entries({
    enable: true,
    'expected.brokers': expect,
    'data.brokers': dataInstances,
    'replace.after.ms': replaceAfterMs,
  })
  return [
    ...defaults.filter(([name]) => !following.has(name)),
    ...own.flatMap(([name, value]) =>
      value === undefined ? [] : [[`klamm.autopilot.${name}`, `${value}`] as const],
    ),
  ]
}

function listenersOf(
  config: ReadonlyMap<string, string>,
  { clients, users, allowUnauthenticated }: BrokerValues,
): readonly ListenerPlan[] {
  const isAllowed = allowUnauthenticated === true
  if (clients === undefined) {
    const hasAny = config.has('listeners') || config.has('advertised.listeners')
    return hasAny ? checkedListeners(config, isAllowed) : []
  }
  if (config.has('listeners'))
    throw new ConfigError('clients and config.listeners must not both be set')
  const usual = users.length === 0 ? 'PLAINTEXT' : 'SASL_PLAINTEXT'
  const { listen, advertise = listen, protocol = usual } = clients
  const withClients = new Map([
    ...config,
    ['listeners', `${protocol}://${addressText(listen)}`],
    ['advertised.listeners', `${protocol}://${addressText(advertise)}`],
  ])
  return checkedListeners(withClients, isAllowed)
}

function registryOf(
  { schemaRegistry, users, allowUnauthenticated }: BrokerValues,
  config: ReadonlyMap<string, string>,
  listeners: readonly ListenerPlan[],
): RegistryPlan | undefined {
  return planRegistry(schemaRegistry?.enabled ? schemaRegistry : undefined, {
    listeners,
    config,
    hasUsers: users.length > 0,
    allowUnauthenticated: allowUnauthenticated === true,
    defaultPort: defaultRegistryPort,
  })
}

function peersOf(
  { peers = {}, id, allowUnauthenticated }: BrokerValues,
  { listen, advertised }: PeerAddresses,
  hasLogins: boolean,
): BrokerSettings['peers'] {
  const { tls, secrets } = credentialsOf(peers)
  if (id === undefined && tls?.name !== undefined)
    throw new ConfigError('peers.tls.name needs a configured id, because join assigns the ids')
  const lacksCredentials = (tls ?? secrets) === undefined && allowUnauthenticated !== true
  if (lacksCredentials && !isLoopback(listen.host)) {
    throw new ConfigError(
      'peers: without authentication, any host could impersonate a broker and read and write all ' +
        'data. Set peers.secret or peers.tls, listen on 127.0.0.1, or set allowUnauthenticated: true',
    )
  }
  // No setting can state port 0.
  const isPrivate = lacksCredentials && listen.port === 0
  if (lacksCredentials && !isPrivate && hasLogins) {
    throw new ConfigError(
      'peers: clients must log in, but any process of this host could read and write all data ' +
        'through the peer port. Set peers.secret or peers.tls, and restart all brokers together. ' +
        'To leave the port open, set allowUnauthenticated: true',
    )
  }
  return { listen, advertised, tls, secrets, ...(isPrivate && { isPrivate }) }
}

export function credentialsOf({ tls, secret, previousSecret }: PeerValues): PeerCredentials {
  if (secret !== undefined && tls !== undefined)
    throw new ConfigError('peers.secret and peers.tls must not both be set')
  if (secret === undefined && previousSecret !== undefined)
    throw new ConfigError('peers.previousSecret must be set together with peers.secret')
  const previous = previousSecret === undefined ? [] : [previousSecret]
  return { tls, secrets: secret === undefined ? undefined : [secret, ...previous] }
}

export function checkMetricsAccess(
  values: Pick<BrokerValues, 'metrics' | 'metricsToken' | 'allowUnauthenticated'>,
): void {
  const areOpen = values.metrics && !isLoopback(values.metrics.host) && !values.metricsToken
  if (!areOpen || values.allowUnauthenticated !== false) return
  throw new ConfigError(
    'metrics: without a token, any host could read the names of topics and groups. ' +
      'Listen on 127.0.0.1, set metricsToken, or set allowUnauthenticated: metrics',
  )
}

/** Plain data, so that it can be sent to the broker's thread. */
export interface PrivatePort {
  readonly secret: string
}
