// What a cluster is to be: zones, brokers per zone, ports, where its data lives and how durable it
// is. One schema checks what comes from code and from the command line alike.

import { ConfigError } from '@klamm/base/env'
import type { ListenerPlan } from '@klamm/broker/config'
import { z } from 'zod'
import { defaultConfig } from './config-defaults.ts'
import { checkedConfig } from './config-names.ts'
import { checkedListeners, shifted } from './listeners.ts'
import { areOverlapping, firstAddress, sizeOf } from './subnet.ts'

/** Where brokers run: in this event loop, or each in a worker thread or a process of its own. */
export type ClusterMode = 'inline' | 'worker' | 'process'

const specSchema = z.strictObject({
  mode: z.enum(['inline', 'worker', 'process']).default('worker'),
  /** How many, or their names. A zone is what fails together: a rack, a host, a data centre. */
  zones: z
    .union([z.number().int().min(1).max(26), z.array(z.string().min(1)).min(1).max(26)])
    .default(3),
  brokersPerZone: z.number().int().min(1).max(30).default(1),
  /** The address clients connect to. */
  host: z.string().min(1).default('127.0.0.1'),
  /** Of the first broker; each further one takes the next. 0: free ports. */
  port: z.number().int().min(0).max(65_535).default(0),
  /**
   * A network for each zone, as `127.0.1.0/24`: each broker gets an address of its own there, and
   * all have the same port.
   */
  subnets: z.array(z.cidrv4()).min(1).max(26).optional(),
  /**
   * Who may log in when the cluster is new; later `klamm user` and the admin client make others.
   * With users clients have to log in, unless `listeners` in `config` says otherwise.
   * Which listeners there are, and who has to log in, is said in `config` by Kafka's names.
   */
  users: z
    .array(z.strictObject({ name: z.string().min(1), password: z.string().min(1) }))
    .default([]),
  /** Whoever reaches a listener on another address than loopback needs no login, if it has none. */
  allowUnauthenticated: z.boolean().default(false),
  /** Where the data is kept; left out, the data lives in memory and ends with the cluster. */
  dataDirectory: z.string().min(1).optional(),
  /** What an acknowledgement promises; `memory` needs no data directory and keeps nothing. */
  durability: z.enum(['fsync', 'os', 'memory']).optional(),
  /** Broker configs by Kafka's names; a few have other defaults here, see `defaultConfig`. */
  config: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).default({}),
  logLevel: z.enum(['debug', 'info', 'warn', 'error', 'silent']).default('warn'),
  /** Where metrics and health are served over HTTP, on loopback; 0: a free port. Else nowhere. */
  metricsPort: z.number().int().min(0).max(65_535).optional(),
  /** A request of a client that takes longer is logged, with the time of each stage. Else none. */
  slowRequestMs: z.number().positive().optional(),
  /** For the objects of each broker in a process of its own; its buffers are beside them. */
  heapMiB: z.number().int().min(64).optional(),
  /** Brokers that end by themselves are started again, see `supervise/`. */
  supervise: z.boolean().default(false),
})

/** What may be left out has a default: three zones, one broker each, in memory, free ports. */
export type ClusterSpec = z.input<typeof specSchema>

export type Durability = 'fsync' | 'os' | 'memory'

/** A spec with everything filled in. */
export interface CheckedSpec {
  readonly mode: ClusterMode
  readonly zones: readonly string[]
  readonly brokersPerZone: number
  /** Of the first broker; each further one takes the next ports, or an address of its own. */
  readonly listeners: readonly ListenerPlan[]
  /** By zone; undefined when all brokers have one address. */
  readonly subnets: ReadonlyMap<string, string> | undefined
  readonly users: readonly { readonly name: string; readonly password: string }[]
  readonly dataDirectory: string | undefined
  readonly durability: Durability
  readonly config: ReadonlyMap<string, string>
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error' | 'silent'
  readonly metricsPort: number | undefined
  readonly slowRequestMs: number | undefined
  readonly heapMiB: number | undefined
  readonly supervise: boolean
}

/** Throws ConfigError with one sentence that says what is wrong and what would be right. */
export function checkSpec(spec: ClusterSpec): CheckedSpec {
  const parsed = specSchema.safeParse(spec)
  if (!parsed.success) throw new ConfigError(sentence(parsed.error))
  const { data } = parsed
  const zones = typeof data.zones === 'number' ? zoneNames(data.zones) : data.zones
  if (new Set(zones).size !== zones.length) throw new ConfigError('zones: the names must differ')
  const brokers = zones.length * data.brokersPerZone
  const said = checkedConfig(data.config)
  const subnets = subnetsOf(zones, data)
  const hosts = subnets === undefined ? [data.host] : [...subnets.values()].map(firstAddress)
  // Each address may be one that is refused.
  const [listeners = []] = hosts.map(host => listenersOf(said, { ...data, host }))
  for (const { port } of shifted(listeners, subnets === undefined ? brokers - 1 : 0)) {
    if (port > 65_535) {
      throw new ConfigError(`port: ${brokers} brokers do not fit above ${port - brokers + 1}`)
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
    logLevel: data.logLevel,
    metricsPort: data.metricsPort,
    slowRequestMs: data.slowRequestMs,
    heapMiB: data.heapMiB,
    supervise: data.supervise,
  }
}

/** Those of the config, or one on the host and port; who has users wants to know who comes. */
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
  throw new ConfigError('listeners: say NAME://:port, since each broker has an address of its own')
}

/** Each zone with its own. */
function subnetsOf(
  zones: readonly string[],
  { subnets, brokersPerZone }: z.infer<typeof specSchema>,
): ReadonlyMap<string, string> | undefined {
  if (subnets === undefined) return undefined
  if (subnets.length !== zones.length) {
    throw new ConfigError(`subnets: ${zones.length} zones need as many, not ${subnets.length}`)
  }
  for (const [i, subnet] of subnets.entries()) {
    const other = subnets.slice(i + 1).find(each => areOverlapping(subnet, each))
    if (other !== undefined) throw new ConfigError(`subnets: ${subnet} and ${other} overlap`)
    if (sizeOf(subnet) < brokersPerZone) {
      throw new ConfigError(`subnets: ${subnet} has no place for ${brokersPerZone} brokers`)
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

function sentence(error: z.ZodError): string {
  return error.issues
    .map(({ path, message }) => `${path.length === 0 ? 'spec' : path.join('.')}: ${message}`)
    .join('; ')
}
