// The file by which an operator says what one broker is: one file per host, each the same but for
// its own id and addresses.

import { type Address, addressText, ConfigError, hostProblem } from '@klamm/base/env'
import { type ListenerPlan, securityProtocols } from '@klamm/broker/config'
import { z } from 'zod'
import { replicationDefaults } from '../config-defaults.ts'
import { checkedConfig } from '../config-names.ts'
import { checkedListeners, isLoopback } from '../listeners.ts'
import type { Durability } from '../spec.ts'
import { configs } from '../yaml/configs.ts'
import { readYaml } from '../yaml/read-yaml.ts'
import { validationError } from '../yaml/validation-error.ts'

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
  /** Where the broker listens. */
  listen: address,
  /** Where the others find it, if not there. */
  advertise: address.optional(),
})

/** Who is a broker: whoever shows a certificate that this authority has signed, and nobody else. */
const peerTls = z.strictObject({
  /** A file with the private key and the certificate of this broker: PEM, PKCS12 or JKS. */
  keystore: z.string().min(1),
  keystorePassword: z.string().min(1).optional(),
  /** The password of the private key, when it is not that of the key store. */
  keyPassword: z.string().min(1).optional(),
  /** A file with the authority, which signs for the brokers of this cluster alone. */
  truststore: z.string().min(1),
  truststorePassword: z.string().min(1).optional(),
  /**
   * The whole name in the certificate of each broker, such as `CN=broker-{id},O=Example`. Left out:
   * any certificate of the authority may claim any id.
   */
  name: z.string().includes('{id}', { error: 'must contain {id}' }).optional(),
})

/** What clients speak there; they log in where it begins with SASL, as they do where users are. */
const clientListener = listener.extend({ protocol: z.enum(securityProtocols).optional() })
const peerListener = listener.extend({ tls: peerTls.optional() })

const brokerFile = z.strictObject({
  id: z.number().int().min(0).max(2_147_483_647),
  /** 22 characters, the same for all brokers of the cluster; `klamm cluster new-id` makes one. */
  cluster: z
    .string()
    .regex(/^[A-Za-z0-9_-]{22}$/, "must be an id of 22 characters from 'klamm cluster new-id'"),
  /** What fails together: a rack, a host, a data centre. Replicas are spread over zones. */
  zone: z.string().min(1),
  data: z.string().min(1),
  /** One listener for clients; for several, `listeners` and so on in `config`. */
  clients: clientListener.optional(),
  peers: peerListener,
  /** The brokers that vote on the metadata at first, by id, and where the others reach them. */
  voters: z.record(z.string().regex(/^\d+$/, 'must be a broker id'), address),
  durability: z.enum(['fsync', 'os']).default('fsync'),
  logLevel: z.enum(['debug', 'info', 'warn', 'error', 'silent']).default('info'),
  /** Where metrics and health are served; left out: 127.0.0.1:9404, unless that is in use. */
  metrics: address.optional(),
  /** Who asks for them has to bring it: `Authorization: Bearer …`. */
  metricsToken: z.string().min(16).optional(),
  /** A request of a client that takes longer is logged. */
  slowRequestMs: z.number().positive().default(1_000),
  /** Who may log in when the cluster is new; the same for all voters. */
  users: z
    .array(z.strictObject({ name: z.string().min(1), password: z.string().min(1) }))
    .default([]),
  /**
   * Also on other addresses than loopback nobody has to log in: whoever reaches them can read and
   * write everything. `metrics`: only those are open.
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
    /** Undefined: whoever reaches the address may say that he is a broker. */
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

/** `text` is YAML. Throws ConfigError that says what is wrong, where, and what would be right. */
export function readBrokerFile(text: string): BrokerSettings {
  const schema = brokerFileSchema()
  const values = readYaml(text, 'broker', schema)
  // Code that zod would write for the schema pays only when it is used often.
  const parsed = brokerFile.safeParse(values, { jitless: true })
  if (!parsed.success) throw validationError(parsed.error.issues, values, schema)
  const { data } = parsed
  const config = checkedConfig(data.config)
  const { allowUnauthenticated } = data
  const listeners = checkedListeners(withClients(config, data), allowUnauthenticated === true)
  const peers = { ...bothEnds('peers', data.peers), tls: data.peers.tls }
  if (peers.tls === undefined && !isLoopback(peers.listen.host) && allowUnauthenticated !== true) {
    throw new ConfigError(
      'peers: whoever reaches them could pass for a broker, and read and write everything. ' +
        'Give peers.tls, listen on 127.0.0.1, or say allowUnauthenticated: true',
    )
  }
  const areOpen = data.metrics && !isLoopback(data.metrics.host) && !data.metricsToken
  if (areOpen && allowUnauthenticated === false) {
    throw new ConfigError(
      'metrics: whoever reaches them can read the names of topics and groups. ' +
        'Listen on 127.0.0.1, give a metricsToken, or say allowUnauthenticated: metrics',
    )
  }
  const voters = new Map(Object.entries(data.voters).map(([id, at]) => [Number(id), at]))
  if (voters.size === 0) throw new ConfigError('voters: at least one broker has to vote')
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

/** The listener for clients in the words of Kafka's configs. */
function withClients(
  config: ReadonlyMap<string, string>,
  { clients, users }: z.infer<typeof brokerFile>,
): ReadonlyMap<string, string> {
  if (clients === undefined) return config
  if (config.has('listeners')) throw new ConfigError('clients: config.listeners says it already')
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
    throw new ConfigError(`${name}.advertise: nobody can connect to ${advertised.host}; name one`)
  }
  return { listen, advertised }
}

function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::'
}
