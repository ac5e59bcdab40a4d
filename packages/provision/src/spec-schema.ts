// The schema of a provisioned cluster's spec, written in YAML or in code. It validates the spec,
// provides completion in editors, and suggests corrections for unknown keys.

import { durationMs } from '@klamm/base'
import { securityProtocols } from '@klamm/broker/config'
import { aclOperations } from '@klamm/client'
import { backupInFile } from '@klamm/node/config/backup-option'
import { sizeBytes } from '@klamm/node/config/size'
import { configs } from '@klamm/node/config/yaml/configs'
import { z } from 'zod'
import { type BrokerTypeName, brokerTypes } from './broker-types.ts'

/**
 * A number with a unit, such as `10GiB`. The regular expression is only a rough check for editors;
 * `parse` does the real validation.
 */
function quantity(parse: (text: string) => number | undefined, rule: string) {
  return z
    .string(rule)
    .regex(/^\s*\d.*[A-Za-z]\s*$/, { error: rule, abort: true })
    .transform((text, context) => {
      const value = parse(text)
      if (value === undefined) context.addIssue({ code: 'custom', message: rule })
      return value ?? z.NEVER
    })
}

const size = quantity(sizeBytes, 'must be a size with a unit, such as 100GiB or 1.5TB')
const duration = quantity(durationMs, 'must be a duration with a unit, such as 6h or 90min')

const port = z.number().int().min(1).max(65_535)

export const namePattern = /^[a-z0-9][a-z0-9-]{0,62}$/
export const nameRule = 'must be 1 to 63 lowercase letters, digits and hyphens'

const anyNetwork = z.union([z.cidrv4(), z.cidrv6()], 'must be a CIDR block such as 10.0.0.0/8')

const mechanisms = z.array(
  z.enum(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'AWS_MSK_IAM', 'OAUTHBEARER']),
)

const listener = z.strictObject({
  /**
   * The listener's name, which defaults to its protocol. Required if two listeners have the same
   * protocol.
   */
  name: z
    .string()
    .regex(/^[\w-]{1,64}$/, 'must be 1 to 64 letters, digits, hyphens and underscores')
    .optional(),
  protocol: z.enum(securityProtocols),
  port,
  /** The SASL mechanisms of this listener. Default: those in `access.sasl`. */
  sasl: mechanisms.min(1).optional(),
})

const iam = z.strictObject({
  /** The path of the file that contains the IAM access keys. */
  keys: z.string().min(1).optional(),
  /**
   * An alternative to `keys` for tests on a loopback address: any access key is accepted, and its
   * key id becomes the user name.
   */
  anyKey: z.boolean().optional(),
  /** Allows IAM authentication on listeners without TLS. */
  allowPlaintext: z.boolean().optional(),
})

const autoExpand = z.strictObject({
  /** All volumes grow when the fullest one reaches this utilization, in percent. */
  targetUtilization: z.number().int().min(10).max(80),
  /** The minimum increase per expansion. A volume grows by the larger of this value and 10%. */
  step: size.default(10 * 2 ** 30),
  /** The maximum size of a volume. */
  maximum: size,
  /** The minimum time between two volume expansions. */
  cooldown: duration.default(6 * 3_600_000),
  /** The interval between checks of the volumes' utilization. */
  checkEvery: duration.default(60_000),
})

const topic = z.strictObject({
  name: z
    .string()
    .regex(/^[\w.-]{1,249}$/, 'must be 1 to 249 letters, digits, dots, hyphens and underscores'),
  partitions: z.number().int().min(1).default(1),
  /** The replication factor; the cluster's default if omitted. */
  replicas: z.number().int().min(1).optional(),
  config: configs,
})

const acl = z.strictObject({
  principal: z.string().regex(/^[^:]+:.+$/, 'must be a principal such as User:alice'),
  resourceType: z.enum(['topic', 'group', 'cluster', 'transactionalId']),
  resourceName: z.string().min(1),
  patternType: z.enum(['literal', 'prefixed']).default('literal'),
  host: z.string().min(1).default('*'),
  operation: z.enum(aclOperations),
  permission: z.enum(['allow', 'deny']).default('allow'),
})

export const schema = z.strictObject({
  /** Identifies the cluster in later commands. */
  name: z.string().regex(namePattern, nameRule),
  network: z.strictObject({
    /**
     * The subnet of each zone, by zone name. Brokers get their addresses from it. If all zones have
     * the same /32 block, the brokers share that address and use consecutive ports.
     */
    subnets: z
      .record(z.string().min(1), z.cidrv4('must be a CIDR block such as 10.0.1.0/24'))
      .refine(zones => Object.keys(zones).length > 0, 'must have at least one zone'),
    /**
     * The networks that clients may connect from. Each entry allows one port, or all ports if
     * `port` is omitted. Default: any network.
     */
    allow: z
      .array(z.strictObject({ from: anyNetwork, port: port.optional() }))
      .min(1)
      .optional(),
  }),
  brokersPerZone: z.number().int().min(1).max(30).default(1),
  brokerType: z.enum(Object.keys(brokerTypes) as [BrokerTypeName]).default('medium'),
  storage: z.strictObject({
    /** The size of each broker's volume. It can be increased but not decreased. */
    size,
    autoExpand: autoExpand.optional(),
  }),
  access: z
    .strictObject({
      listeners: z.array(listener).min(1),
      /** The SASL mechanisms enabled on SASL listeners. */
      sasl: mechanisms.default(['SCRAM-SHA-512']),
      /** The access keys for the mechanisms AWS_MSK_IAM and OAUTHBEARER. */
      iam: iam.optional(),
      /**
       * The paths of the keystore and truststore, in PEM, PKCS12 or JKS format. Set their passwords
       * in `config`, with Kafka's `ssl.*` configs.
       */
      tls: z
        .strictObject({ keystore: z.string().min(1), truststore: z.string().min(1).optional() })
        .optional(),
    })
    .default({ listeners: [{ protocol: 'PLAINTEXT', port: 9092 }], sasl: ['SCRAM-SHA-512'] }),
  backup: backupInFile.optional().describe('Continuous backup: a URL, or these settings.'),
  /** Serves a schema registry on every broker, by default on port 8081. */
  schemaRegistry: z
    .union([z.boolean(), z.strictObject({ port, behindProxy: z.boolean().optional() })])
    .optional(),
  monitoring: z
    .strictObject({
      /** The port on 127.0.0.1 for the metrics and health endpoints. */
      port,
      /**
       * Set this to `false` to close the metrics port right away. Merely removing `monitoring` from
       * the spec leaves the port open until the cluster is restarted.
       */
      enabled: z.boolean().optional(),
    })
    .optional(),
  /** Configs of all brokers, by their Kafka names. */
  config: configs,
  /** Topics that must exist. Removing a topic from the list does not delete it. */
  topics: z.array(topic).default([]),
  /** SCRAM users. Removing a user from the list deletes its credentials. */
  users: z
    .array(z.strictObject({ name: z.string().min(1), password: z.string().min(1) }))
    .default([]),
  /** Removing an ACL from the list deletes it. */
  acls: z.array(acl).default([]),
})

/**
 * The declarative description of a cluster: the contents of `cluster.yaml`.
 * @interface
 */
export type ProvisionSpec = z.input<typeof schema>

/** A spec with defaults filled in, sizes in bytes and durations in ms. */
export type CheckedProvision = z.output<typeof schema>

/** The JSON Schema for completion and validation in editors. */
export function provisionJsonSchema(): z.core.JSONSchema.BaseSchema {
  return z.toJSONSchema(schema, { io: 'input' })
}
