// Schemas for the cluster settings that the update operations can change, in the JSON format of the
// MSK API. The schemas accept only features that Klamm supports or can store (see unsupported.ts),
// so a request for any other feature fails with an error that gives the reason.

import { z } from 'zod'
import { badRequest } from '../errors.ts'
import { maxBrokers, maxVolumeGiB } from '../limits.ts'
import { brokerTypeOf, kafkaVersions, versionPattern } from './catalog.ts'

/** A schema that accepts only `value`. Its error message names `feature` as unsupported. */
export function only<const T extends string | boolean>(value: T, feature: string) {
  return z.literal(value, `must be ${value} (Klamm does not support ${feature})`)
}

export function absent(feature: string) {
  return z.never(`must be omitted (Klamm does not support ${feature})`).optional()
}

export const text = z.string().max(1_024)

const toggle = z.strictObject({ enabled: z.boolean().optional() })

function off(feature: string) {
  return z.strictObject({ enabled: only(false, feature).optional() })
}

export const clientAuthentication = z.strictObject({
  sasl: z.strictObject({ scram: toggle.optional(), iam: toggle.optional() }).optional(),
  tls: off('AWS Private CA')
    .extend({
      certificateAuthorityArnList: z
        .array(text)
        .max(0, 'must be empty (Klamm does not support AWS Private CA)')
        .optional(),
    })
    .optional(),
  unauthenticated: toggle.optional(),
})

export const clientBroker = z.enum(['TLS', 'TLS_PLAINTEXT', 'PLAINTEXT'])

export const encryptionInfo = z.strictObject({
  encryptionAtRest: z.strictObject({ dataVolumeKMSKeyId: text.min(1) }).optional(),
  encryptionInTransit: z
    .strictObject({ clientBroker: clientBroker.optional(), inCluster: z.boolean().optional() })
    .optional(),
})

const exporter = z.strictObject({ enabledInBroker: z.boolean() }).optional()

const logDestinations = z.strictObject({
  cloudWatchLogs: toggle.extend({ logGroup: text.optional() }).optional(),
  firehose: toggle.extend({ deliveryStream: text.optional() }).optional(),
  s3: toggle.extend({ bucket: text.optional(), prefix: text.optional() }).optional(),
})

export const monitoring = {
  enhancedMonitoring: z
    .enum(['DEFAULT', 'PER_BROKER', 'PER_TOPIC_PER_BROKER', 'PER_TOPIC_PER_PARTITION'])
    .optional(),
  openMonitoring: z
    .strictObject({ prometheus: z.strictObject({ jmxExporter: exporter, nodeExporter: exporter }) })
    .optional(),
  loggingInfo: z
    .strictObject({ brokerLogs: logDestinations, authorizerLogs: logDestinations.optional() })
    .optional(),
}

const privateLink = off('multi-VPC connectivity').optional()

export const connectivityInfo = z.strictObject({
  publicAccess: z.strictObject({ type: only('DISABLED', 'public access').optional() }).optional(),
  vpcConnectivity: z
    .strictObject({
      clientAuthentication: z
        .strictObject({
          sasl: z.strictObject({ scram: privateLink, iam: privateLink }).optional(),
          tls: privateLink,
        })
        .optional(),
    })
    .optional(),
  networkType: only('IPV4', 'IPv6 listeners').optional(),
})

export const rebalancing = z.strictObject({ status: z.enum(['ACTIVE', 'PAUSED']) })

export const storageMode = z.enum(['LOCAL', 'TIERED'])

export const provisionedThroughput = toggle
  /** In MiB per second. */
  .extend({ volumeThroughput: z.int().min(250).max(2_375).optional() })
  .refine(
    ({ enabled, volumeThroughput }) => enabled !== true || volumeThroughput !== undefined,
    'must have a volumeThroughput when it is enabled',
  )

export const settingsSchema = z.strictObject({
  numberOfBrokerNodes: z.int().min(1).max(maxBrokers),
  instanceType: z.enum([...brokerTypeOf.keys()]),
  kafkaVersion: z.string().regex(versionPattern, `must be one of ${kafkaVersions.join(', ')}`),
  /** In GiB. */
  volumeSize: z.int().min(1).max(maxVolumeGiB),
  provisionedThroughput: provisionedThroughput.optional(),
  /** Omitted for LOCAL, so that format 1 can hold it. */
  storageMode: z.literal('TIERED').optional(),
  configurationInfo: z.strictObject({ arn: text, revision: z.int() }).optional(),
  clientAuthentication: clientAuthentication.optional(),
  clientBroker,
  connectivityInfo: connectivityInfo.optional(),
  ...monitoring,
})

export type Settings = z.output<typeof settingsSchema>

export type Listener = 'PLAINTEXT' | 'TLS' | 'SCRAM' | 'IAM'

/**
 * Returns the listeners that the settings enable. Throws ApiError if the settings enable no
 * listener, or if they enable SASL without TLS.
 */
export function listenersOf(
  settings: Pick<Settings, 'clientAuthentication' | 'clientBroker'>,
): Listener[] {
  const { sasl, unauthenticated } = settings.clientAuthentication ?? {}
  const hasTls = settings.clientBroker !== 'PLAINTEXT'
  const [SCRAM, IAM] = [sasl?.scram?.enabled === true, sasl?.iam?.enabled === true]
  if ((SCRAM || IAM) && !hasTls) {
    const rule = "clientBroker must be TLS or TLS_PLAINTEXT for SASL, got 'PLAINTEXT'"
    throw badRequest(rule, 'clientBroker')
  }
  const isOpen = unauthenticated?.enabled ?? !(SCRAM || IAM)
  const isOn = {
    PLAINTEXT: isOpen && settings.clientBroker !== 'TLS',
    TLS: isOpen && hasTls,
    SCRAM,
    IAM,
  }
  const listeners = (['PLAINTEXT', 'TLS', 'SCRAM', 'IAM'] as const).filter(name => isOn[name])
  if (listeners.length > 0) return listeners
  throw badRequest(
    'clientAuthentication must enable at least one of unauthenticated, sasl.scram and sasl.iam',
    'clientAuthentication',
  )
}

/**
 * Throws ApiError unless the broker count is a multiple of the number of zones. `parameter` is the
 * name of the request field that contains the broker count.
 */
export function checkBrokerCount(count: number, zones: number, parameter: string): void {
  if (count % zones === 0) return
  const rule = `must be a multiple of the number of client subnets (${zones}), got ${count}`
  throw badRequest(`${parameter} ${rule}`, parameter)
}
