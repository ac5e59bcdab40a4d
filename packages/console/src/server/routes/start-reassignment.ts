// Starts reassigning partitions of one topic in two steps: a preview plans the moves and warns
// about them, and the request names exactly those moves.

import type { BrokerDescription } from '@klamm/client'
import type { TopicInfo } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { planMoves } from '@klamm/cluster/internal/reassignment/plan-moves'
import { counted } from '@klamm/inspect/state/core/counts'
import { Hono } from 'hono'
import { z } from 'zod'
import type { Move, ReassignmentPlan } from '../../api/operations.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { bodyOf, integerList, queryOf } from '../input.ts'
import { partitionsOf, selectedPartitions, sizesOf, topicOf } from '../topics.ts'

/** All moves start at once, and planning takes time in proportion to the square of this. */
const maxMoves = 500

const planQuery = z.object({
  topic: z.string(),
  partitions: integerList.optional(),
  brokers: integerList,
  placement: z.enum(['spread', 'exact']),
})

const brokerIds = z.array(z.int().min(0)).min(1).max(1_000)

const startBody = z.strictObject({
  topic: z.string(),
  moves: z
    .array(z.object({ partition: z.int().min(0), before: brokerIds, replicas: brokerIds }))
    .min(1)
    .max(maxMoves),
})

export const startReassignmentRoutes = new Hono<ConsoleEnv>()
  .get('/operations/reassignments/plan', async c => {
    const { context } = c.var
    const query = queryOf(c, planQuery)
    const topic = await topicOf(context, query.topic)
    const placed = await placementOf(context, topic, query.partitions)
    const all = await brokersOf(context)
    const brokers = selectedBrokers(all, query.brokers).map(({ brokerId, rack }) => {
      return { id: brokerId, zone: rack }
    })
    const planned =
      query.placement === 'spread'
        ? planMoves({ partitions: placed, brokers, spread: true })
        : placed
            .filter(({ replicas }) => `${replicas}` !== `${query.brokers}`)
            .map(each => ({ ...each, replicas: query.brokers }))
    const partitions = partitionsOf(topic)
    const moved = planned.flatMap(({ partition }) => partitions[partition] ?? [])
    const sizes = await sizesOf(context, moved)
    const moves = planned.map(({ partition, replicas }, i): Move => {
      const before = topic.partitions[partition]?.replicas ?? []
      const added = replicas.filter(id => !before.includes(id)).length
      const size = added === 0 ? 0 : sizes[i]
      return { partition, before, replicas, copyBytes: size === undefined ? null : size * added }
    })
    return c.json({ moves, warnings: warningsOf(moves, topic, all) } satisfies ReassignmentPlan)
  })
  .post('/operations/reassignments', async c => {
    const { context } = c.var
    const { moves, ...body } = await bodyOf(c, startBody)
    const topic = await topicOf(context, body.topic)
    const numbers = moves.map(({ partition }) => partition)
    const placed = await placementOf(context, topic, numbers)
    const all = await brokersOf(context)
    for (const [i, { partition, before, replicas }] of moves.entries()) {
      selectedBrokers(all, replicas)
      if (`${before}` === `${placed[i]?.replicas}`) continue
      const changed = `the replicas of ${topic.name}-${partition} have changed since the preview`
      throw new ApiError('CONFLICT', `${changed}; nothing was started, so preview again`)
    }
    const wanted = moves.map(({ partition, replicas }) => {
      return { topic: topic.name, partition, replicas }
    })
    await context.admin.alterPartitionReassignments(wanted, context.call)
    return c.json({}, 201)
  })

async function placementOf(
  { admin, call }: RequestContext,
  { name: topic, partitions }: TopicInfo,
  selected: readonly number[] | undefined,
) {
  const placed = selectedPartitions(topic, partitions.length, selected).map(partition => {
    return { topic, partition, replicas: partitions[partition]?.replicas ?? [] }
  })
  if (placed.length > maxMoves) {
    const message = `one reassignment can have at most ${maxMoves} partitions, got ${placed.length}`
    throw new ApiError('INVALID_REQUEST', `${message}; select some of them`)
  }
  // While a partition moves, its replica list has both the old and the new brokers.
  const [moving] = await admin.listPartitionReassignments(placed, call)
  if (moving === undefined) return placed
  const message = `${topic}-${moving.partition} is being reassigned: wait for that, or cancel it`
  throw new ApiError('CONFLICT', message)
}

async function brokersOf({ admin, call }: RequestContext): Promise<readonly BrokerDescription[]> {
  return (await admin.describeCluster({ ...call, includeFenced: true })).brokers
}

function selectedBrokers(
  all: readonly BrokerDescription[],
  ids: readonly number[],
): BrokerDescription[] {
  const found = [...new Set(ids)].flatMap(id => all.find(({ brokerId }) => brokerId === id) ?? [])
  if (found.length === ids.length) return found
  const known = all.map(({ brokerId }) => brokerId).sort((a, b) => a - b)
  const got = ids.join(',').slice(0, 100)
  throw new ApiError('INVALID_REQUEST', `the brokers must be unique and among ${known}, got ${got}`)
}

function warningsOf(
  moves: readonly Move[],
  topic: TopicInfo,
  brokers: readonly BrokerDescription[],
): string[] {
  const byId = new Map(brokers.map(each => [each.brokerId, each]))
  const zones = (ids: readonly number[]): number => new Set(ids.map(id => byId.get(id)?.rack)).size
  const checks: readonly (readonly [string, (move: Move) => boolean])[] = [
    [
      'would have fewer replicas, so fewer failures can be survived',
      ({ before, replicas }) => replicas.length < before.length,
    ],
    ['would be in fewer zones', ({ before, replicas }) => zones(replicas) < zones(before)],
    [
      'would have a replica on a broker that is down, which can keep the move from completing',
      ({ replicas }) => replicas.some(id => byId.get(id)?.isFenced),
    ],
    [
      'cannot be copied while there is no leader',
      ({ partition }) => (topic.partitions[partition]?.leaderId ?? -1) < 0,
    ],
  ]
  return checks.flatMap(([text, isAffected]) => {
    const count = moves.filter(isAffected).length
    return count === 0 ? [] : `${counted(count, 'partition')} ${text}`
  })
}
