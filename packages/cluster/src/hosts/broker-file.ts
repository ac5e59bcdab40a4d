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
  listen: address.describe('The address to bind, as `host:port`.'),
  advertise: address.optional().describe('The address that others connect to. Default: `listen`.'),
})

const nonEmpty = z.string().min(1)

const peerTls = z.strictObject({
  keystore: nonEmpty.describe(
    'A file with the private key and the certificate of this broker: PEM, PKCS12 or JKS.',
  ),
  keystorePassword: nonEmpty.optional().describe('The password of the key store.'),
  keyPassword: nonEmpty
    .optional()
    .describe('The password of the private key, if it is not that of the key store.'),
  truststore: nonEmpty.describe(
    'A file with the CA, which must sign certificates only for the brokers of this cluster.',
  ),
  truststorePassword: nonEmpty.optional().describe('The password of the trust store.'),
  name: z
    .string()
    .includes('{id}', { error: 'must contain {id}' })
    .optional()
    .describe(
      "The full subject of each broker's certificate, such as `CN=broker-{id},O=Example`. " +
        'If omitted, any certificate signed by the CA may claim any broker id.',
    ),
})

const clientListener = listener.extend({
  protocol: z
    .enum(securityProtocols)
    .optional()
    .describe('Default: `SASL_PLAINTEXT` if there are `users`, otherwise `PLAINTEXT`.'),
})
const peerListener = listener.extend({
  tls: peerTls.optional().describe('Mutual TLS between brokers.'),
})

const user = z.strictObject({
  name: nonEmpty.describe('The SASL user name.'),
  password: nonEmpty.describe('The password; only its SCRAM credentials are stored.'),
})

const brokerFile = z.strictObject({
  id: z.number().int().min(0).max(2_147_483_647).describe('The broker id, unique in the cluster.'),
  cluster: z
    .string()
    .regex(/^[A-Za-z0-9_-]{22}$/, "must be an id of 22 characters from 'klamm cluster new-id'")
    .describe('The cluster id from `klamm cluster new-id`, the same for all brokers.'),
  zone: nonEmpty.describe(
    'The failure domain: a rack, a host or a data centre. Replicas are spread over zones.',
  ),
  data: nonEmpty.describe('The data directory.'),
  clients: clientListener
    .optional()
    .describe('A single client listener. For several, set `listeners` in `config` instead.'),
  peers: peerListener.describe('The inter-broker listener.'),
  voters: z
    .record(z.string().regex(/^\d+$/, 'must be a broker id'), address)
    .describe('The initial voters of the metadata quorum: their peer addresses by broker id.'),
  durability: z
    .enum(['fsync', 'os'])
    .default('fsync')
    .describe('Whether records are acknowledged after the flush or from the page cache.'),
  logLevel: z
    .enum(['debug', 'info', 'warn', 'error', 'silent'])
    .default('info')
    .describe('The lowest level that is logged.'),
  metrics: address
    .optional()
    .describe('The address of the metrics and health endpoints. Default: 127.0.0.1:9404, if free.'),
  metricsToken: z
    .string()
    .min(16)
    .optional()
    .describe('The bearer token that requests to those endpoints need; at least 16 characters.'),
  slowRequestMs: z
    .number()
    .positive()
    .default(1_000)
    .describe('Client requests that take longer are logged.'),
  users: z
    .array(user)
    .default([])
    .describe('The initial users of a new cluster. Must be the same on all voters.'),
  allowUnauthenticated: z
    .union([z.boolean(), z.literal('metrics')])
    .default(false)
    .describe(
      'Allows non-loopback listeners without authentication, so that any host that reaches them ' +
        'can read and write all data. `metrics` allows this for the metrics endpoint only.',
    ),
  config: configs.describe('Broker configs, by their Kafka names.'),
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
