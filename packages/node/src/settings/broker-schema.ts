// The schema of the settings of one broker in a multi-host cluster. The same names are used for the
// keys of the broker config file, the options of `startBroker` and the environment variables.

import { type Address, hostProblem } from '@klamm/base/env'
import { securityProtocols } from '@klamm/broker/config'
import { z } from 'zod'
import { backupInFile, backupOption } from '../config/backup-option.ts'
import { memoryOption } from '../config/memory-option.ts'
import { registrySettings } from '../config/registry-option.ts'
import { defaultedTuning } from '../config/tuning-options.ts'
import { configs } from '../config/yaml/configs.ts'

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
  advertise: address.optional().describe('The address that clients connect to. Default: `listen`.'),
})

const nonEmpty = z.string().min(1)

const peerTls = z.strictObject({
  keystore: nonEmpty.describe(
    'A file with the private key and the certificate of this broker: PEM, PKCS12 or JKS.',
  ),
  keystorePassword: nonEmpty.optional().describe('The password of the key store.'),
  keyPassword: nonEmpty
    .optional()
    .describe('The password of the private key, if it differs from the key store password.'),
  truststore: nonEmpty.describe(
    'A file with the CA certificate. This CA must issue certificates only to this ' +
      "cluster's brokers.",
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

/**
 * The secret must be long and random. An ordinary password is too weak, because an eavesdropper
 * could brute-force it offline from a recorded handshake.
 */
const secret = z
  .string()
  .min(32, "must have at least 32 random characters, for example from 'openssl rand -hex 32'")

const peerListener = z.strictObject({
  listen: address
    .optional()
    .describe(
      "The address to bind, as `host:port`. Default: `advertise` or this broker's entry in " +
        '`voters`, with every IPv4 and IPv6 address in place of a DNS name. With `join`: its port ' +
        'on every address.',
    ),
  advertise: address
    .optional()
    .describe(
      'The address that other brokers connect to. Default: `listen`. If `listen` is missing or a ' +
        "wildcard, the default is this broker's entry in `voters`, or with `join` this machine's " +
        'IP address.',
    ),
  secret: secret
    .optional()
    .describe(
      'A shared secret of at least 32 random characters, which authenticates the brokers and ' +
        'encrypts their traffic. An alternative to `tls`.',
    ),
  previousSecret: secret
    .optional()
    .describe('The previous secret, which is still accepted while `secret` is being rotated.'),
  tls: peerTls.optional().describe('Mutual TLS between brokers.'),
})

const user = z.strictObject({
  name: nonEmpty.describe('The SASL user name.'),
  password: nonEmpty.describe('The password; only its SCRAM credentials are stored.'),
})

export const brokerSchema = z.strictObject({
  id: z
    .number()
    .int()
    .min(0)
    .max(2_147_483_647)
    .optional()
    .describe(
      'The broker id, unique in the cluster. The value `hostname` uses the number at the end of ' +
        'the host name: 2 for `orders-2`.',
    ),
  cluster: z
    .string()
    .regex(/^[A-Za-z0-9_-]{22}$/, "must be an id of 22 characters from 'klamm cluster new-id'")
    .optional()
    .describe('The cluster id from `klamm cluster new-id`, the same for all brokers.'),
  bootstrap: z
    .union([z.boolean(), z.string()])
    .refine(
      value => typeof value === 'boolean' || isZonedTime(value),
      'must be true, false, or a time with its zone, such as 2030-01-31T12:00Z',
    )
    .default(true)
    .describe(
      'When empty instances create a new cluster. `true`: if they can prove that none exists, or ' +
        'on `klamm cluster init`. A time up to two hours ahead, such as `2030-01-31T12:00Z`: ' +
        'until then, also without that command. `false`: never.',
    ),
  zone: nonEmpty
    .optional()
    .describe(
      'The failure domain: a rack, a host or a data centre. Replicas are spread over zones. ' +
        'By default, each broker is in its own zone.',
    ),
  dataDirectory: nonEmpty.describe('The data directory.'),
  data: nonEmpty.optional().describe('Another name for `dataDirectory`.'),
  clients: clientListener
    .optional()
    .describe('A single client listener. For several, set `listeners` in `config` instead.'),
  peers: peerListener.optional().describe('The inter-broker listener.'),
  voters: z
    .record(z.string().regex(/^\d+$/, 'must be a broker id'), address)
    .optional()
    .describe(
      'The initial voters of the metadata quorum: their peer addresses by broker id, or a string ' +
        'such as `1@a:9192,2@b:9192,3@c:9192`.',
    ),
  join: z
    .array(address)
    .min(1)
    .optional()
    .describe(
      'The peer addresses of the instances: a DNS name with the address of each, a list, or a ' +
        'string such as `a:9192,b:9192,c:9192`. Ids are then assigned, so omit `id`, `cluster` ' +
        'and `voters`.',
    ),
  previewJoin: z
    .array(address)
    .min(1)
    .optional()
    .describe(
      'Replaces `join` in a preview deployment, and has no effect elsewhere. A preview with only ' +
        '`join` is refused.',
    ),
  expect: z
    .number()
    .int()
    .min(1)
    .optional()
    .describe(
      'With `join`: how many instances form a new cluster, usually 3. If omitted, the instance ' +
        'only joins an existing cluster.',
    ),
  autopilot: z
    .boolean()
    .optional()
    .describe(
      'Whether voters and replicas follow the instances as they come and go. Default: on, ' +
        'unless `id`, `cluster` and `voters` are set.',
    ),
  dataInstances: z
    .number()
    .int()
    .min(1)
    .max(1_000)
    .optional()
    .describe('With the autopilot: at most this many instances store data. Default: 3.'),
  replaceAfterMs: z
    .number()
    .int()
    .min(0)
    .optional()
    .describe(
      'With the autopilot: an instance that stays away for this many milliseconds is replaced ' +
        'and forgotten. Default: 5 minutes.',
    ),
  durability: z
    .enum(['fsync', 'os'])
    .default('fsync')
    .describe(
      'When records are acknowledged: with `fsync` after they are flushed to disk, with `os` as ' +
        'soon as they are in the page cache.',
    ),
  logLevel: z
    .enum(['debug', 'info', 'warn', 'error', 'silent'])
    .default('info')
    .describe('The lowest level that is logged.'),
  metrics: address
    .optional()
    .describe(
      'The address of the metrics and health endpoints. Default for `klamm broker`: ' +
        '127.0.0.1:9404, if that port is free. Default for `startBroker`: none.',
    ),
  metricsToken: z
    .string()
    .min(16)
    .optional()
    .describe('The bearer token required by the `metrics` endpoints; at least 16 characters.'),
  memory: memoryOption
    .optional()
    .describe(
      "The broker's memory budget, such as `512MiB`. Default for `klamm broker`: the " +
        "container's memory. Default for `startBroker`: half of it.",
    ),
  ...defaultedTuning,
  backup: backupOption.optional(),
  schemaRegistry: registrySettings
    .extend({
      enabled: z.boolean().default(true).describe('`schemaRegistry: true` is short for this.'),
    })
    .optional()
    .describe('Serves a schema registry. Set it on all brokers: `true`, or these settings.'),
  users: z
    .array(user)
    .default([])
    .describe(
      'The users. A start applies what has changed in the list. Must be the same on all brokers.',
    ),
  allowUnauthenticated: z
    .union([z.boolean(), z.literal('metrics')])
    .default(false)
    .describe(
      'Allows listeners without authentication on non-loopback addresses. Anyone who connects ' +
        'can then read and write all data. The value `metrics` opens only the metrics endpoint.',
    ),
  config: configs.describe('Broker configs, by their Kafka names.'),
})

/** The settings of a broker that does not get its ids assigned. */
export function fixedBrokerSchema(): z.ZodType<BrokerValues> {
  return brokerSchema.required({ id: true, cluster: true, voters: true })
}

export type BrokerValues = z.infer<typeof brokerSchema>

export function brokerFileSchema(): z.core.JSONSchema.BaseSchema {
  const backup = backupInFile.optional().describe('Continuous backup: a URL, or these settings.')
  return z.toJSONSchema(brokerSchema.extend({ backup }), { io: 'input' })
}

/** Without a zone, the instances and the operator could mean different times. */
function isZonedTime(text: string): boolean {
  const format = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/
  return format.test(text) && !Number.isNaN(Date.parse(text))
}
