// The config file of one broker in a multi-host cluster. The files of all hosts are the same except
// for the broker's own id and addresses.

import { type Address, addressText, ConfigError, hostProblem } from '@klamm/base/env'
import { type ListenerPlan, securityProtocols } from '@klamm/broker/config'
import { z } from 'zod'
import { replicationDefaults } from '../config/config-defaults.ts'
import { checkedConfig } from '../config/config-names.ts'
import { checkedListeners, isLoopback } from '../config/listeners.ts'
import { configs } from '../config/yaml/configs.ts'
import { readYaml } from '../config/yaml/read-yaml.ts'
import { validationError } from '../config/yaml/validation-error.ts'
import type { Durability } from '../spec.ts'

export type TcpAddress = Address & { readonly kind: 'tcp' }

const address = z.string().transform((text, context): TcpAddress => {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d+)$/.exec(text)
  const host = match?.[1] ?? match?.[2]
  const port = Number(match?.[3])
  const isValid = host !== undefined && hostProblem(host) === undefined
  if (isValid && port > 0 && port <= 65_535) return { kind: 'tcp', host, port }
  const example = /^:?(\d{1,5})$/.exec(text)?.[1] ?? '9092'
  context.addIssue({ code: 'custom', message: `must be host:port, such as 127.0.0.1:${example}` })
  return z.NEVER
})

const listener = z.strictObject({
  /** The address to bind. */
  listen: address,
  /** The address that others connect to. Default: `listen`. */
  advertise: address.optional(),
})

/** Mutual TLS between brokers: only holders of a certificate signed by the CA are accepted. */
const peerTls = z.strictObject({
  /** A file with the private key and the certificate of this broker: PEM, PKCS12 or JKS. */
  keystore: z.string().min(1),
  keystorePassword: z.string().min(1).optional(),
  /** The password of the private key, when it is not that of the key store. */
  keyPassword: z.string().min(1).optional(),
  /** A file with the CA, which must sign certificates only for the brokers of this cluster. */
  truststore: z.string().min(1),
  truststorePassword: z.string().min(1).optional(),
  /**
   * The full subject name in each broker's certificate, such as `CN=broker-{id},O=Example`. If
   * omitted, any certificate signed by the CA may claim any broker id.
   */
  name: z.string().includes('{id}', { error: 'must contain {id}' }).optional(),
})

/** `protocol` defaults to SASL_PLAINTEXT if `users` are configured, otherwise to PLAINTEXT. */
const clientListener = listener.extend({ protocol: z.enum(securityProtocols).optional() })
const peerListener = listener.extend({ tls: peerTls.optional() })

const brokerFile = z.strictObject({
  id: z.number().int().min(0).max(2_147_483_647),
  /** 22 characters, the same for all brokers. `klamm cluster new-id` generates one. */
  cluster: z
    .string()
    .regex(/^[A-Za-z0-9_-]{22}$/, "must be an id of 22 characters from 'klamm cluster new-id'"),
  /** The failure domain: a rack, a host or a data centre. Replicas are spread over zones. */
  zone: z.string().min(1),
  data: z.string().min(1),
  /** A single client listener. For several, set `listeners` and the related keys in `config`. */
  clients: clientListener.optional(),
  peers: peerListener,
  /** The initial voters of the metadata quorum: their peer addresses by broker id. */
  voters: z.record(z.string().regex(/^\d+$/, 'must be a broker id'), address),
  durability: z.enum(['fsync', 'os']).default('fsync'),
  logLevel: z.enum(['debug', 'info', 'warn', 'error', 'silent']).default('info'),
  /** The address of the metrics and health endpoints. Default: 127.0.0.1:9404, if it is free. */
  metrics: address.optional(),
  /** The token that requests to those endpoints must carry: `Authorization: Bearer …`. */
  metricsToken: z.string().min(16).optional(),
  /** Client requests that take longer are logged. */
  slowRequestMs: z.number().positive().default(1_000),
  /** The initial users of a new cluster. Must be the same on all voters. */
  users: z
    .array(z.strictObject({ name: z.string().min(1), password: z.string().min(1) }))
    .default([]),
  /**
   * Allows non-loopback listeners without authentication, so that any host that reaches them can
   * read and write all data. `metrics` allows this for the metrics endpoint only.
   */
  allowUnauthenticated: z.union([z.boolean(), z.literal('metrics')]).default(false),
  config: configs,
})

export interface BrokerSettings {
  readonly brokerId: number
  readonly clusterId: string
  readonly zone: string
  readonly dataDirectory: string
  readonly listeners: readonly ListenerPlan[]
  readonly users: readonly { readonly name: string; readonly password: string }[]
  readonly peers: {
    readonly listen: TcpAddress
    readonly advertised: TcpAddress
    /** If undefined, any host that reaches the address can claim to be a broker. */
    readonly tls: z.infer<typeof peerTls> | undefined
  }
  readonly voters: ReadonlyMap<number, TcpAddress>
  readonly durability: Durability
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error' | 'silent'
  readonly metrics: TcpAddress | undefined
  readonly metricsToken: string | undefined
  readonly slowRequestMs: number
  readonly config: ReadonlyMap<string, string>
}

export function brokerFileSchema(): z.core.JSONSchema.BaseSchema {
  return z.toJSONSchema(brokerFile, { io: 'input' })
}

/** Parses and validates YAML. Throws ConfigError with the key, the problem and the valid form. */
export function readBrokerFile(text: string): BrokerSettings {
  const schema = brokerFileSchema()
  const values = readYaml(text, 'broker', schema)
  // Zod's JIT compilation does not pay off for a single parse.
  const parsed = brokerFile.safeParse(values, { jitless: true })
  if (!parsed.success) throw validationError(parsed.error.issues, values, schema)
  const { data } = parsed
  const config = checkedConfig(data.config)
  const { allowUnauthenticated } = data
  const listeners = checkedListeners(withClients(config, data), allowUnauthenticated === true)
  const peers = { ...bothEnds('peers', data.peers), tls: data.peers.tls }
  if (peers.tls === undefined && !isLoopback(peers.listen.host) && allowUnauthenticated !== true) {
    throw new ConfigError(
      'peers: without TLS, any host could impersonate a broker and read and write all data. ' +
        'Set peers.tls, listen on 127.0.0.1, or set allowUnauthenticated: true',
    )
  }
  const areOpen = data.metrics && !isLoopback(data.metrics.host) && !data.metricsToken
  if (areOpen && allowUnauthenticated === false) {
    throw new ConfigError(
      'metrics: without a token, any host could read the names of topics and groups. ' +
        'Listen on 127.0.0.1, set metricsToken, or set allowUnauthenticated: metrics',
    )
  }
  const voters = new Map(Object.entries(data.voters).map(([id, at]) => [Number(id), at]))
  if (voters.size === 0) throw new ConfigError('voters must list at least one broker')
  return {
    brokerId: data.id,
    clusterId: data.cluster,
    zone: data.zone,
    dataDirectory: data.data,
    listeners,
    users: data.users,
    peers,
    voters,
    durability: data.durability,
    logLevel: data.logLevel,
    metrics: data.metrics,
    metricsToken: data.metricsToken,
    slowRequestMs: data.slowRequestMs,
    config: new Map([...replicationDefaults(voters.size), ...config]),
  }
}

/** Adds the `clients` listener to the config, as `listeners` and `advertised.listeners`. */
function withClients(
  config: ReadonlyMap<string, string>,
  { clients, users }: z.infer<typeof brokerFile>,
): ReadonlyMap<string, string> {
  if (clients === undefined) return config
  if (config.has('listeners'))
    throw new ConfigError('clients and config.listeners must not both be set')
  const usual = users.length === 0 ? 'PLAINTEXT' : 'SASL_PLAINTEXT'
  const { listen, advertise = listen, protocol = usual } = clients
  return new Map([
    ...config,
    ['listeners', `${protocol}://${addressText(listen)}`],
    ['advertised.listeners', `${protocol}://${addressText(advertise)}`],
  ])
}

function bothEnds(name: string, { listen, advertise }: z.infer<typeof listener>) {
  const advertised = advertise ?? listen
  if (isWildcard(advertised.host)) {
    throw new ConfigError(
      `${name}.advertise must be a reachable address, got the wildcard ${advertised.host}`,
    )
  }
  return { listen, advertised }
}

function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::'
}
