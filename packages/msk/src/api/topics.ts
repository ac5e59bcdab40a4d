// The topic operations of the MSK API. The MSK server stores no topics: it forwards each request to
// the brokers through the cluster's supervisor, so the API also lists topics that Kafka clients
// created.

import { Buffer } from 'node:buffer'
import { ConfigError } from '@klamm/base/env'
import { jsonIn } from '@klamm/base/node'
import type { TopicArgument, TopicRequestName, TopicValue } from '@klamm/provision'
import { z } from 'zod'
import { ApiError, badRequest, notFound } from '../errors.ts'
import { clusterResourceArn } from '../model/arns.ts'
import { clusterOf } from '../model/state.ts'
import { checkState, runningStates } from './checks.ts'
import { ascending, pageOf } from './paging.ts'
import { parse, type RequestContext, type Routes } from './route.ts'

const topicName = z
  .string()
  .regex(/^[\w.-]{1,249}$/, 'must be 1 to 249 letters, digits, dots, hyphens and underscores')

const partitionCount = z.int32().min(1)

const configValues = z.record(z.string().max(249), z.union([z.string(), z.number(), z.boolean()]))

const configs = z.string().transform((base64, context) => {
  const values = configValues.safeParse(jsonIn(Buffer.from(base64, 'base64').toString())).data
  if (values === undefined) {
    context.addIssue({
      code: 'custom',
      message: 'must be a base64-encoded JSON object of topic configs',
    })
  }
  return Object.fromEntries(Object.entries(values ?? {}).map(([name, value]) => [name, `${value}`]))
})

const createRequest = z.strictObject({
  topicName,
  partitionCount,
  replicationFactor: z.int().min(1).max(32_767),
  configs: configs.optional(),
})

const updateRequest = z.strictObject({
  partitionCount: partitionCount.optional(),
  configs: configs.optional(),
})

export const topicRoutes: Routes = {
  CreateTopic: ['POST /v1/clusters/:arn/topics', create],
  ListTopics: ['GET /v1/clusters/:arn/topics', list],
  UpdateTopic: ['PUT /v1/clusters/:arn/topics/:item', update],
  DescribeTopic: [
    'GET /v1/clusters/:arn/topics/:item',
    async call => {
      const topic = await describe(call)
      const json = JSON.stringify(await send(call, 'configs', call.item))
      return {
        ...viewOf(call, topic),
        configs: Buffer.from(json).toString('base64'),
        status: 'ACTIVE',
      }
    },
  ],
  DescribeTopicPartitions: [
    'GET /v1/clusters/:arn/topics/:item/partitions',
    async call => {
      const all = (await describe(call)).partitions.map(
        ({ leaderId, replicas, isr }, partition) => {
          return { partition, leader: leaderId, replicas, isr }
        },
      )
      const { items, nextToken } = pageOf(all, each => ascending(each.partition), call.query)
      return { partitions: items, nextToken }
    },
  ],
  DeleteTopic: [
    'DELETE /v1/clusters/:arn/topics/:item',
    async call => {
      await send(call, 'delete', (await describe(call)).topic)
      return { ...identityOf(call, call.item), status: 'DELETING' }
    },
  ],
}

async function create(call: RequestContext) {
  const request = parse(createRequest, call.body)
  const { topicName: topic, partitionCount: numPartitions, replicationFactor, configs } = request
  await send(call, 'create', { topic, numPartitions, replicationFactor, configs })
  return { ...identityOf(call, topic), status: 'ACTIVE' }
}

async function list(call: RequestContext) {
  const prefix = call.query.get('topicNameFilter') ?? ''
  const names = (await send(call, 'list', null)).filter(name => name.startsWith(prefix))
  const { items, nextToken } = pageOf(names, String, call.query)
  const found = items.length === 0 ? [] : await send(call, 'describe', items)
  const topics = found.map(topic => {
    const behind = topic.partitions.map(({ replicas, isr }) => replicas.length - isr.length)
    return { ...viewOf(call, topic), outOfSyncReplicaCount: behind.reduce((a, b) => a + b, 0) }
  })
  return { topics, nextToken }
}

/**
 * As on MSK, a request changes either the configs or the partition count, so that it cannot partly
 * succeed.
 */
async function update(call: RequestContext) {
  const { partitionCount: count, configs } = parse(updateRequest, call.body)
  if ((count === undefined) === (configs === undefined)) {
    throw badRequest('exactly one of configs and partitionCount must be set')
  }
  const { topic } = await describe(call)
  if (count !== undefined) await send(call, 'grow', { topic, count })
  if (configs !== undefined) await send(call, 'configure', { name: topic, configs })
  return { ...identityOf(call, topic), status: 'ACTIVE' }
}

async function describe(call: RequestContext) {
  const [topic] = await send(call, 'describe', [
    parse(z.object({ topicName }), { topicName: call.item }).topicName,
  ])
  if (topic === undefined) throw notFound('topic', call.item, 'topicName')
  return topic
}

async function send<N extends TopicRequestName>(
  call: RequestContext,
  name: N,
  argument: TopicArgument<N>,
): Promise<TopicValue<N>> {
  checkState(call, clusterOf(call.store.state, call.arn), runningStates)
  const { provisioned } = call.clusters.runner(call.arn)
  const result = await provisioned.topicRequest(name, argument).catch((error: unknown) => {
    if (!(error instanceof ConfigError)) throw error
    throw new ApiError('ServiceUnavailableException', 'the brokers are not running; try again')
  })
  if ('value' in result) return result.value
  const { code, message, isRetriable } = result
  if (code === 'TOPIC_ALREADY_EXISTS')
    throw new ApiError('TopicExistsException', message, 'topicName')
  if (code === 'UNKNOWN_TOPIC_OR_PARTITION') throw notFound('topic', call.item, 'topicName')
  throw new ApiError(isRetriable ? 'ServiceUnavailableException' : 'BadRequestException', message)
}

function identityOf({ arn }: RequestContext, name: string) {
  return { topicArn: clusterResourceArn('topic', arn, name), topicName: name }
}

function viewOf(call: RequestContext, { topic, partitions }: TopicValue<'describe'>[number]) {
  return {
    ...identityOf(call, topic),
    partitionCount: partitions.length,
    replicationFactor: partitions[0]?.replicas.length,
  }
}
