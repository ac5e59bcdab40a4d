// The server's stored state (msk.json), and functions that look up records in it. The brokers' own
// files are not part of this state: the provisioner manages them. The state contains no passwords
// or keys.

import { z } from 'zod'
import { badRequest, notFound, quoted } from '../errors.ts'
import { rebalancing, settingsSchema } from './settings.ts'

/**
 * The latest format. A file is written in the lowest one that it needs; see `formatFor`.
 */
export const formatVersion = 3

const tags = z.record(z.string(), z.string())

const operationSchema = z.strictObject({
  arn: z.string(),
  /** The operation's sequence number, which starts at 1 in each cluster. */
  sequence: z.int(),
  /** The operation type as MSK names it, such as `UPDATE_BROKER_TYPE`. */
  type: z.string(),
  state: z.enum(['pending', 'running', 'complete', 'failed']),
  createdMs: z.number(),
  endedMs: z.number().optional(),
  error: z.string().optional(),
  /** The settings that the operation changes: old values in `source`, new values in `target`. */
  source: settingsSchema.partial(),
  target: settingsSchema.partial(),
  rebootBrokerId: z.int().optional(),
  /** Set if storage auto-scaling made the change. */
  isAutomatic: z.boolean().optional(),
})

const scalingSchema = z.strictObject({
  arn: z.string(),
  createdMs: z.number(),
  minCapacity: z.int(),
  maxCapacity: z.int(),
  roleArn: z.string(),
  suspended: z.record(z.string(), z.boolean()),
  tags,
  policy: z
    .strictObject({
      arn: z.string(),
      name: z.string(),
      createdMs: z.number(),
      configuration: z.looseObject({
        TargetValue: z.number(),
        ScaleOutCooldown: z.number().optional(),
      }),
    })
    .optional(),
})

const clusterSchema = z.strictObject({
  arn: z.string(),
  name: z.string(),
  /**
   * The name of the provisioned cluster. It is kept short because it is part of a Unix socket path,
   * and the length of such paths is limited.
   */
  id: z.string(),
  createdMs: z.number(),
  phase: z.enum(['CREATING', 'ACTIVE', 'FAILED', 'DELETING']),
  /**
   * The number of operations that have completed or failed. `currentVersion` is derived from it.
   */
  version: z.int(),
  firstPort: z.int(),
  clientSubnets: z.array(z.string()),
  /** The availability zone ids, one per client subnet. */
  zoneIds: z.array(z.string()),
  securityGroups: z.array(z.string()).optional(),
  inCluster: z.boolean(),
  /** Of Express brokers. It is only described. */
  rebalancing: rebalancing.optional(),
  kmsKeyId: z.string().optional(),
  /** The current settings, not including the changes of an unfinished operation. */
  settings: settingsSchema,
  brokers: z.array(z.strictObject({ brokerId: z.int(), zone: z.string(), addedMs: z.number() })),
  highestBrokerId: z.int(),
  tags,
  secretArns: z.array(z.string()),
  /**
   * The cluster's storage auto-scaling settings. Application Auto Scaling calls them a scalable
   * target.
   */
  scaling: scalingSchema.optional(),
  /** The cluster's operations, oldest first. Only the last one can be unfinished. */
  operations: z.array(operationSchema),
})

const configurationSchema = z.strictObject({
  arn: z.string(),
  name: z.string(),
  description: z.string().optional(),
  kafkaVersions: z.array(z.string()),
  createdMs: z.number(),
  /** Revision n is at index n - 1. `properties` is in base64, as it was received. */
  revisions: z.array(
    z.strictObject({
      createdMs: z.number(),
      description: z.string().optional(),
      properties: z.string(),
    }),
  ),
})

export const stateSchema = z.strictObject({
  formatVersion: z.literal([1, 2, formatVersion]),
  clusters: z.array(clusterSchema),
  configurations: z.array(configurationSchema),
})

export type State = z.output<typeof stateSchema>
export type ClusterRecord = z.output<typeof clusterSchema>
export type OperationRecord = z.output<typeof operationSchema>
export type ScalingRecord = z.output<typeof scalingSchema>
export type ConfigurationRecord = z.output<typeof configurationSchema>

/**
 * Returns the record of the cluster with this ARN. Like the lookup functions below, it throws
 * ApiError if there is no such record.
 */
export function clusterOf(state: State, arn: string): ClusterRecord {
  const found = state.clusters.find(each => each.arn === arn)
  if (found === undefined) throw notFound('cluster', arn, 'clusterArn')
  return found
}

export function configurationOf(state: State, arn: string): ConfigurationRecord {
  const found = state.configurations.find(each => each.arn === arn)
  if (found !== undefined) return found
  // As on MSK, the status is 400, not 404. Terraform recognizes a deleted configuration by the text
  // of this message.
  throw badRequest(`Configuration ARN does not exist: ${quoted(arn)}`, 'arn')
}

export function revisionOf(state: State, arn: string, revision: number) {
  const { name, revisions } = configurationOf(state, arn)
  const found = revisions[revision - 1]
  if (found !== undefined) return found
  const rule = `must be 1 to ${revisions.length} for configuration ${name}, got ${revision}`
  throw badRequest(`revision ${rule}`, 'revision')
}
