// The spec of a cluster: zones, brokers per zone, ports, data directory and durability. One schema
// validates input from both code and the command line.

import { ConfigError } from '@klamm/base/env'
import type { ApplicationLogger } from '@klamm/base/node'
import { unknownOptionText } from '@klamm/base/options'
import { type ListenerPlan, type OptionalTuning, tuningOf } from '@klamm/broker/config'
import { levelOf } from '@klamm/node/config/application-logger'
import { type BackupOptions, backupOption } from '@klamm/node/config/backup-option'
import { defaultConfig } from '@klamm/node/config/config-defaults'
import { checkedConfig } from '@klamm/node/config/config-names'
import { checkedListeners, withPortOffset } from '@klamm/node/config/listeners'
import { memoryOption } from '@klamm/node/config/memory-option'
import {
  defaultRegistryPort,
  planRegistry,
  type RegistryPlan,
  registryOption,
} from '@klamm/node/config/registry-option'
import { areOverlapping, firstAddress, sizeOf } from '@klamm/node/config/subnet'
import { optionalTuning } from '@klamm/node/config/tuning-options'
import type { Durability } from '@klamm/node/run/node-options'
import { z } from 'zod'

/** Where brokers run: in this event loop, or each in a worker thread or a process of its own. */
export type ClusterMode = 'inline' | 'worker' | 'process'

const specSchema = z.strictObject({
  mode: z.enum(['inline', 'worker', 'process']).default('worker'),
  /**
   * The number of zones, or a list of their names. A zone is a failure domain, such as a rack, a
   * host or a data centre.
   */
  zones: z
    .union([z.number().int().min(1).max(26), z.array(z.string().min(1)).min(1).max(26)])
    .default(3),
  brokersPerZone: z.number().int().min(1).max(30).default(1),
  /** The address clients connect to. */
  host: z.string().min(1).default('127.0.0.1'),
  /**
   * The port of the first broker; the other brokers use the following ports. 0 picks free ports.
   */
  port: z.number().int().min(0).max(65_535).default(0),
  /**
   * One subnet per zone, such as `127.0.1.0/24`. Each broker gets its own address in its zone's
   * subnet, and all brokers use the same port.
   */
  subnets: z.array(z.cidrv4()).min(1).max(26).optional(),
  /**
   * The users. A start applies what has changed in this list; `klamm user` can add others. If
   * any users are given, clients must authenticate, unless `listeners` in `config` specifies
   * otherwise. Listeners and their security protocols are set in `config`, with Kafka's config
   * names.
   */
  users: z
    .array(z.strictObject({ name: z.string().min(1), password: z.string().min(1) }))
    .default([]),
  /** Allows listeners without authentication on non-loopback addresses. */
  allowUnauthenticated: z.boolean().default(false),
  /**
   * Where the data is stored. If omitted, the data is in memory and is lost when the cluster
   * closes.
   */
  dataDirectory: z.string().min(1).optional(),
  /**
   * How durable an acknowledged record is. `memory` needs no data directory and persists nothing.
   */
  durability: z.enum(['fsync', 'os', 'memory']).optional(),
  /**
   * Broker configs by their Kafka names. A few defaults differ from Kafka's; see `defaultConfig`.
   */
  config: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).default({}),
  /** Default: the level of `logger`, or `warn`. */
  logLevel: z.enum(['debug', 'info', 'warn', 'error', 'silent']).optional(),
  /** A pino-compatible logger. Default: lines of JSON on standard error. */
  logger: z.custom<ApplicationLogger>().optional(),
  /** The loopback port for metrics and health over HTTP; 0 picks a free port. Default: disabled. */
  metricsPort: z.number().int().min(0).max(65_535).optional(),
  ...optionalTuning,
  /**
   * The memory budget of each broker, such as `512MiB`. Default: half of the container's memory,
   * divided among the brokers.
   */
  memory: memoryOption.optional(),
  /** Backs the cluster up continuously, to `s3://bucket/prefix` or `file:///path`. */
  backup: backupOption.optional(),
  /**
   * Serves Confluent's Schema Registry API on every broker. The default port is 8081, or a free one
   * if `port` is 0.
   */
  schemaRegistry: registryOption.optional(),
  /** The heap limit of each broker in process mode. Buffers are allocated outside of it. */
  heapMiB: z.number().int().min(64).optional(),
  /** Restarts crashed brokers automatically, see `auto-restart/`. */
  supervise: z.boolean().default(false),
})

/**
 * All options have defaults: three zones with one broker each, in memory, on free ports.
 * @interface
 */
export type ClusterSpec = z.input<typeof specSchema>

export type { Durability }

/** A validated spec with all defaults filled in. */
export interface CheckedSpec extends OptionalTuning {
  readonly mode: ClusterMode
  readonly zones: readonly string[]
  readonly brokersPerZone: number
  /**
   * The first broker's listeners. The other brokers have the same listeners with the next higher
   * port numbers or, if subnets are configured, with the same ports at their own addresses.
   */
  readonly listeners: readonly ListenerPlan[]
  /** Subnets by zone; undefined if all brokers share one address. */
  readonly subnets: ReadonlyMap<string, string> | undefined
  readonly users: readonly { readonly name: string; readonly password: string }[]
  readonly dataDirectory: string | undefined
  readonly durability: Durability
  readonly config: ReadonlyMap<string, string>
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error' | 'silent'
  readonly metricsPort: number | undefined
  readonly memoryBytes: number | undefined
  readonly heapMiB: number | undefined
  readonly backup: BackupOptions | undefined
  readonly schemaRegistry: RegistryPlan | undefined
  readonly supervise: boolean
}

/** Throws ConfigError with a message that names the invalid option and the valid form. */
export function checkSpec(spec: ClusterSpec): CheckedSpec {
  const parsed = specSchema.safeParse(spec)
  if (!parsed.success) throw new ConfigError(describeIssues(parsed.error))
  const { data } = parsed
  const zones = typeof data.zones === 'number' ? zoneNames(data.zones) : data.zones
  if (new Set(zones).size !== zones.length) throw new ConfigError('zones: the names must be unique')
  if (data.backup?.restoreIfEmpty && data.dataDirectory === undefined) {
    throw new ConfigError('backup.restoreIfEmpty needs a data directory')
  }
  if (data.backup?.restoreIfEmpty && data.backup.lease !== false) {
    throw new ConfigError(
      'backup.restoreIfEmpty: a cluster on one host holds no lease, so runs that overlap would ' +
        'lose writes. Use startBroker or "klamm broker", which hold one. If each run ends before ' +
        'the next starts, you can set `lease: false` in `backup` instead',
    )
  }
  const brokers = zones.length * data.brokersPerZone
  const said = checkedConfig(data.config)
  const subnets = subnetsOf(zones, data)
  const hosts = subnets === undefined ? [data.host] : [...subnets.values()].map(firstAddress)
  // Validate the listeners once for each host, because listeners that are valid on one host may be
  // invalid on another.
  const [listeners = []] = hosts.map(host => listenersOf(said, { ...data, host }))
  for (const { port } of withPortOffset(listeners, subnets === undefined ? brokers - 1 : 0)) {
    if (port > 65_535) {
      const problem = `${brokers} brokers need consecutive ports up to ${port}, but the maximum is 65535`
      throw new ConfigError(`port: ${problem}; choose a port of at most ${65_536 - brokers}`)
    }
  }
  return {
    mode: data.mode,
    zones,
    brokersPerZone: data.brokersPerZone,
    listeners,
    subnets,
    users: data.users,
    dataDirectory: data.dataDirectory,
    durability: durabilityOf(data.durability, data.dataDirectory),
    config: new Map([...defaultConfig(brokers), ...said]),
    logLevel: data.logLevel ?? levelOf(data.logger) ?? 'warn',
    metricsPort: data.metricsPort,
    ...tuningOf(data),
    memoryBytes: data.memory,
    heapMiB: data.heapMiB,
    backup: data.backup,
    schemaRegistry: registryOf(data, said, listeners, brokers),
    supervise: data.supervise,
  }
}

/**
 * Returns the listeners that are set in `config`. If none are set, returns a single listener on
 * `host` and `port`, which uses SASL if the spec has users.
 */
function listenersOf(
  config: ReadonlyMap<string, string>,
  { host, port, subnets, users, allowUnauthenticated }: z.infer<typeof specSchema>,
): readonly ListenerPlan[] {
  const at = host.includes(':') ? `[${host}]` : host
  const protocol = users.length === 0 ? 'PLAINTEXT' : 'SASL_PLAINTEXT'
  const own = new Map([['listeners', `${protocol}://${at}:${port}`], ...config])
  if (subnets === undefined) return checkedListeners(own, allowUnauthenticated)
  own.set('listeners', own.get('listeners')?.replaceAll('://:', `://${at}:`) ?? '')
  const listeners = checkedListeners(own, allowUnauthenticated)
  if (listeners.every(plan => plan.host === host && plan.advertised === undefined)) return listeners
  throw new ConfigError(
    'listeners must omit the host (NAME://:port), because each broker gets its host from subnets',
  )
}

function registryOf(
  { schemaRegistry, subnets, users, allowUnauthenticated }: z.infer<typeof specSchema>,
  config: ReadonlyMap<string, string>,
  listeners: readonly ListenerPlan[],
  brokers: number,
): RegistryPlan | undefined {
  const defaultPort = listeners[0]?.port === 0 ? 0 : defaultRegistryPort
  const hasUsers = users.length > 0
  const plan = planRegistry(schemaRegistry, {
    listeners,
    config,
    hasUsers,
    allowUnauthenticated,
    defaultPort,
  })
  if (plan === undefined) return undefined
  if (subnets !== undefined && plan.host !== undefined) {
    throw new ConfigError(
      'schemaRegistry must omit the host: each broker gets its host from subnets',
    )
  }
  if (subnets !== undefined || plan.port + brokers <= 65_536) return plan
  const problem = `${brokers} brokers need consecutive ports`
  throw new ConfigError(
    `schemaRegistry.port: ${problem}; choose one of at most ${65_536 - brokers}`,
  )
}

/** Validates the subnets and maps each zone to its subnet. */
function subnetsOf(
  zones: readonly string[],
  { subnets, brokersPerZone }: z.infer<typeof specSchema>,
): ReadonlyMap<string, string> | undefined {
  if (subnets === undefined) return undefined
  if (subnets.length !== zones.length) {
    throw new ConfigError(
      `subnets must have one entry per zone (${zones.length}), got ${subnets.length}`,
    )
  }
  for (const [i, subnet] of subnets.entries()) {
    const other = subnets.slice(i + 1).find(each => areOverlapping(subnet, each))
    if (other !== undefined) throw new ConfigError(`subnets: ${subnet} and ${other} overlap`)
    if (sizeOf(subnet) < brokersPerZone) {
      throw new ConfigError(
        `subnets: ${subnet} has too few addresses for ${brokersPerZone} brokers`,
      )
    }
  }
  return new Map(subnets.map((subnet, i) => [zones[i] ?? '', subnet]))
}

function durabilityOf(
  asked: Durability | undefined,
  dataDirectory: string | undefined,
): Durability {
  if (dataDirectory === undefined) {
    if (asked === undefined || asked === 'memory') return 'memory'
    throw new ConfigError(`durability: '${asked}' needs a data directory`)
  }
  return asked ?? 'fsync'
}

function zoneNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `zone-${String.fromCharCode(97 + i)}`)
}

function describeIssues(error: z.ZodError): string {
  const describe = (issue: z.core.$ZodIssue): string => {
    if (issue.path.length > 0) return `${issue.path.join('.')}: ${issue.message}`
    if (issue.code !== 'unrecognized_keys') return `spec: ${issue.message}`
    return unknownOptionText('a cluster', issue.keys[0] ?? '', Object.keys(specSchema.shape))
  }
  return error.issues.map(describe).join('; ')
}
