// The Application Auto Scaling operations that set up storage auto-scaling for a cluster. A
// scalable target specifies the maximum volume size, and its single policy specifies the target
// utilization. The service uses AWS's JSON protocol, with capitalized names and times in seconds.

import { z } from 'zod'
import { ApiError, badRequest, quoted } from '../errors.ts'
import { maxVolumeGiB } from '../limits.ts'
import { account, newUuid, regionOf } from '../model/arns.ts'
import { isExpress, managedStorage } from '../model/express.ts'
import { absent, only, text } from '../model/settings.ts'
import type { ClusterRecord, ScalingRecord, State } from '../model/state.ts'
import { descending, pageOf } from './paging.ts'
import { type Handler, parse, type RequestContext } from './route.ts'
import { tags, withoutTags, withTags } from './tags.ts'

const dimension = 'kafka:broker-storage:VolumeSize'

const serviceRole = `arn:aws:iam::${account}:role/aws-service-role/kafka.application-autoscaling.amazonaws.com/AWSServiceRoleForApplicationAutoScaling_KafkaCluster`

const scope = z.strictObject({
  ServiceNamespace: only('kafka', 'other services'),
  ScalableDimension: only(dimension, 'other dimensions'),
})

const targetRequest = scope.extend({ ResourceId: text })

const listRequest = scope.partial({ ScalableDimension: true }).extend({
  MaxResults: z.int().optional(),
  NextToken: text.optional(),
})

const capacity = z.int().min(1).max(maxVolumeGiB).optional()
const suspensions = ['DynamicScalingIn', 'DynamicScalingOut', 'ScheduledScaling'].map(
  name => `${name}Suspended`,
)

const registerRequest = targetRequest.extend({
  MinCapacity: capacity,
  MaxCapacity: capacity,
  RoleARN: text.optional(),
  SuspendedState: z.partialRecord(z.enum(suspensions), z.boolean()).optional(),
  Tags: tags.default({}),
})

const policyRequest = targetRequest.extend({ PolicyName: z.string().min(1).max(256) })

const putRequest = policyRequest.extend({
  PolicyType: only('TargetTrackingScaling', 'other policy types').optional(),
  TargetTrackingScalingPolicyConfiguration: z.strictObject({
    TargetValue: z.number().min(10).max(80),
    PredefinedMetricSpecification: z.strictObject({
      PredefinedMetricType: only('KafkaBrokerStorageUtilization', 'other metrics'),
      ResourceLabel: text.optional(),
    }),
    CustomizedMetricSpecification: absent('custom metrics'),
    ScaleOutCooldown: z.int32().min(0).optional(),
    ScaleInCooldown: z.int32().min(0).optional(),
    DisableScaleIn: z.boolean().optional(),
  }),
})

const taggedRequest = z.strictObject({ ResourceARN: text })

/**
 * The handlers by operation name. A BadRequestException that they throw is sent as
 * ValidationException.
 */
export const autoScalingHandlers: Readonly<Record<string, Handler>> = {
  RegisterScalableTarget: register,
  PutScalingPolicy: putPolicy,
  DescribeScalableTargets: describeTargets,
  DescribeScalingPolicies: describePolicies,
  DescribeScalingActivities: describeActivities,
  DeregisterScalableTarget: call => {
    const { ResourceId } = parse(targetRequest, call.body)
    return change(call, ResourceId, draft => {
      findScalableTarget(draft, ResourceId).cluster.scaling = undefined
      return {}
    })
  },
  DeleteScalingPolicy: call => {
    const { ResourceId, PolicyName } = parse(policyRequest, call.body)
    return change(call, ResourceId, draft => {
      const { scaling } = findScalableTarget(draft, ResourceId)
      if (scaling.policy?.name !== PolicyName) {
        const message = `the scalable target has no policy ${quoted(PolicyName)}`
        throw new ApiError('ObjectNotFoundException', message)
      }
      scaling.policy = undefined
      return {}
    })
  },
  ListTagsForResource: ({ store, body }) => {
    return {
      Tags: findScalableTargetByArn(store.state, parse(taggedRequest, body).ResourceARN).tags,
    }
  },
  TagResource: ({ store, body }) => {
    const { ResourceARN, Tags } = parse(taggedRequest.extend({ Tags: tags }), body)
    return store.update(draft => {
      const scaling = findScalableTargetByArn(draft, ResourceARN)
      scaling.tags = withTags(scaling.tags, Tags)
      return {}
    })
  },
  UntagResource: ({ store, body }) => {
    const { ResourceARN, TagKeys } = parse(taggedRequest.extend({ TagKeys: z.array(text) }), body)
    return store.update(draft => {
      const scaling = findScalableTargetByArn(draft, ResourceARN)
      scaling.tags = withoutTags(scaling.tags, TagKeys)
      return {}
    })
  },
}

/**
 * Stores a change to the state, then triggers the cluster's `ClusterRunner`, which applies the
 * change to the brokers.
 */
async function change(call: RequestContext, clusterArn: string, apply: (draft: State) => object) {
  const result = await call.store.update(apply)
  void call.clusters.runner(clusterArn).reconcile()
  return result
}

/** Creates the scalable target, or updates the fields that are set in the request. */
function register(call: RequestContext) {
  const request = parse(registerRequest, call.body)
  return change(call, request.ResourceId, draft => {
    const cluster = draft.clusters.find(({ arn }) => arn === request.ResourceId)
    if (cluster === undefined) {
      throw badRequest(`ResourceId must be the ARN of a cluster, got ${quoted(request.ResourceId)}`)
    }
    if (isExpress(cluster.settings)) throw managedStorage('ResourceId')
    const before = cluster.scaling
    const { MinCapacity = before?.minCapacity, MaxCapacity = before?.maxCapacity } = request
    if (MinCapacity === undefined || MaxCapacity === undefined || MinCapacity > MaxCapacity) {
      const rule = 'MinCapacity must not exceed MaxCapacity'
      const got = `got ${MinCapacity} and ${MaxCapacity}`
      throw badRequest(`MinCapacity and MaxCapacity must be set, and ${rule}, ${got}`)
    }
    if (request.MinCapacity !== undefined && MinCapacity > cluster.settings.volumeSize) {
      const rule = `at most the volume size, ${cluster.settings.volumeSize} GiB`
      throw badRequest(`MinCapacity must be ${rule}, got ${MinCapacity}`)
    }
    const id = newUuid(call.random).replaceAll('-', '')
    const prefix = `arn:aws:application-autoscaling:${regionOf(cluster.arn)}:${account}`
    const suspended = { ...before?.suspended, ...request.SuspendedState }
    cluster.scaling = {
      arn: `${prefix}:scalable-target/${id}`,
      createdMs: call.nowMs,
      ...before,
      minCapacity: MinCapacity,
      maxCapacity: MaxCapacity,
      roleArn: request.RoleARN ?? before?.roleArn ?? serviceRole,
      suspended: Object.fromEntries(suspensions.map(name => [name, suspended[name] ?? false])),
      tags: withTags(before?.tags ?? {}, request.Tags),
    }
    return { ScalableTargetARN: cluster.scaling.arn }
  })
}

function putPolicy(call: RequestContext) {
  const request = parse(putRequest, call.body)
  const { ResourceId, PolicyName: name } = request
  return change(call, ResourceId, draft => {
    const { scaling } = findScalableTarget(draft, ResourceId)
    if (scaling.policy !== undefined && scaling.policy.name !== name) {
      const rule = 'a cluster can have only one scaling policy'
      const message = `${rule}; delete ${quoted(scaling.policy.name)} first`
      throw new ApiError('LimitExceededException', message)
    }
    const prefix = `arn:aws:autoscaling:${regionOf(ResourceId)}:${account}:scalingPolicy`
    scaling.policy = {
      arn: `${prefix}:${newUuid(call.random)}:resource/kafka/${ResourceId}:policyName/${name}`,
      name,
      createdMs: call.nowMs,
      ...scaling.policy,
      configuration: request.TargetTrackingScalingPolicyConfiguration,
    }
    return { PolicyARN: scaling.policy.arn, Alarms: [] }
  })
}

function describeTargets(call: RequestContext) {
  const request = parse(listRequest.extend({ ResourceIds: z.array(text).default([]) }), call.body)
  const all = clustersIn(call, request.ResourceIds).flatMap(({ arn, scaling }) => {
    if (scaling === undefined) return []
    return {
      ...scopeOf(arn),
      ScalableTargetARN: scaling.arn,
      MinCapacity: scaling.minCapacity,
      MaxCapacity: scaling.maxCapacity,
      RoleARN: scaling.roleArn,
      SuspendedState: scaling.suspended,
      CreationTime: scaling.createdMs / 1_000,
    }
  })
  const { items, nextToken } = pageOf(all, each => each.ResourceId, queryOf(request))
  return { ScalableTargets: items, NextToken: nextToken }
}

function describePolicies(call: RequestContext) {
  const filters = { ResourceId: text.optional(), PolicyNames: z.array(text).default([]) }
  const {
    ResourceId,
    PolicyNames: names,
    ...request
  } = parse(listRequest.extend(filters), call.body)
  const all = clustersIn(call, ResourceId ? [ResourceId] : []).flatMap(({ arn, scaling }) => {
    const policy = scaling?.policy
    if (policy === undefined || (names.length > 0 && !names.includes(policy.name))) return []
    return {
      ...scopeOf(arn),
      PolicyARN: policy.arn,
      PolicyName: policy.name,
      PolicyType: 'TargetTrackingScaling',
      TargetTrackingScalingPolicyConfiguration: policy.configuration,
      Alarms: [],
      CreationTime: policy.createdMs / 1_000,
    }
  })
  const { items, nextToken } = pageOf(all, each => each.ResourceId, queryOf(request))
  return { ScalingPolicies: items, NextToken: nextToken }
}

/** Lists the automatic storage expansions from the clusters' operation histories, newest first. */
function describeActivities(call: RequestContext) {
  const filters = {
    ResourceId: text.optional(),
    IncludeNotScaledActivities: z.boolean().optional(),
  }
  const { ResourceId, ...request } = parse(listRequest.extend(filters), call.body)
  const all = clustersIn(call, ResourceId ? [ResourceId] : []).flatMap(({ arn, operations }) =>
    operations
      .filter(each => each.isAutomatic)
      .map(operation => ({ clusterArn: arn, ...operation })),
  )
  const page = pageOf(all, each => descending(each.createdMs) + each.arn, queryOf(request))
  const ScalingActivities = page.items.map(({ clusterArn, arn, target, createdMs }) => ({
    ...scopeOf(clusterArn),
    ActivityId: arn.split('/').at(-1),
    Description: `Setting broker storage to ${target.volumeSize} GiB.`,
    Cause: 'The storage utilization of a broker reached the target value.',
    StatusCode: 'Successful',
    StartTime: createdMs / 1_000,
    EndTime: createdMs / 1_000,
  }))
  return { ScalingActivities, NextToken: page.nextToken }
}

/**
 * The region's clusters whose ARN is in `arns`, or all of the region's clusters if `arns` is empty.
 */
function clustersIn({ store, region }: RequestContext, arns: readonly string[]): ClusterRecord[] {
  return store.state.clusters.filter(({ arn }) => {
    return regionOf(arn) === region && (arns.length === 0 || arns.includes(arn))
  })
}

function scopeOf(clusterArn: string) {
  return { ServiceNamespace: 'kafka', ScalableDimension: dimension, ResourceId: clusterArn }
}

function queryOf({ MaxResults, NextToken = '' }: z.output<typeof listRequest>): URLSearchParams {
  const size = MaxResults !== undefined && { maxResults: `${MaxResults}` }
  return new URLSearchParams({ ...size, nextToken: NextToken })
}

function findScalableTarget(state: State, clusterArn: string) {
  const cluster = state.clusters.find(({ arn }) => arn === clusterArn)
  if (cluster?.scaling !== undefined) return { cluster, scaling: cluster.scaling }
  const message = `no scalable target is registered for ${quoted(clusterArn)}`
  throw new ApiError('ObjectNotFoundException', message)
}

function findScalableTargetByArn(state: State, arn: string): ScalingRecord {
  const scaling = state.clusters.find(each => each.scaling?.arn === arn)?.scaling
  if (scaling !== undefined) return scaling
  throw new ApiError('ResourceNotFoundException', `scalable target ${quoted(arn)} does not exist`)
}
