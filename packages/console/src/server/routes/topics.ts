// The HTTP routes for topics, including their partitions and configs. The topic list is paginated,
// and offsets and sizes are fetched only for the topics on the requested page, unless it is sorted
// by size.

import type { TopicInfo } from '@klamm/client/internal'
import { concurrently } from '@klamm/inspect/state/concurrently'
import {
  checkTopicChange,
  configRefusalOf,
  findManagedTopic,
  refusalOf,
} from '@klamm/inspect/state/managed-topics'
import { countRecords, maxCountedBytes } from '@klamm/inspect/state/record-counts'
import { Hono } from 'hono'
import { z } from 'zod'
import type {
  Configs,
  Partition,
  PartitionsPage,
  Topic,
  TopicDetail,
  TopicsPage,
} from '../../api/topics.ts'
import { configChanges, configsOf, newConfigs } from '../configs.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { bodyOf, defaultFlagParameter, flagParameter, int32, queryOf } from '../input.ts'
import { matching, pageOf, sortedColumn } from '../paging.ts'
import {
  checkTopicName,
  offsetsOf,
  partitionsOf,
  queuesAmong,
  sizesOf,
  type TopicPartition,
  topicOf,
} from '../topics.ts'

/** The assumed size of a record in bytes, if the user may not see a topic's size. */
const assumedRecordBytes = 1_000

/** Records are counted in at most this many topics of a page, since each takes its own requests. */
const maxCountedTopics = 50

/** The number of topics whose records are counted concurrently. */
const parallelTopics = 8

const count = int32(1)

const listQuery = z.object({
  internal: flagParameter,
  queues: defaultFlagParameter,
  queue: z.string().optional(),
})

const createTopic = z.strictObject({
  name: z.string(),
  partitions: count.optional(),
  replicationFactor: count.max(2 ** 15 - 1).optional(),
  configs: newConfigs.optional(),
})

const alterTopic = z.strictObject({
  partitions: count.optional(),
  configs: configChanges.default({}),
})

export const topicRoutes = new Hono<ConsoleEnv>()
  .get('/topics', async c => {
    const { core, cached } = c.var.context
    const { internal, queues: withQueues, queue } = queryOf(c, listQuery)
    const all = await cached('topics', 1_000, async call => {
      const topics = await core.metadata.topics('all', call)
      const queues = await queuesAmong(c.var.context, topics)
      return topics.map(info => summaryOf(info, queues.get(info.name)))
    })
    const showsAll = withQueues && queue === undefined
    const shown = all.filter(
      each => (internal || !each.isInternal) && (showsAll || each.queue === queue),
    )
    const unlisted = withQueues || queue !== undefined ? [] : all.filter(each => each.queue)
    const hidden = matching(c, unlisted, each => each.name).length
    const sizes =
      sortedColumn(c) === 'size'
        ? await cached('topic sizes', 2_000, () => topicSizes(c.var.context, all))
        : undefined
    const page = pageOf(c, shown, {
      search: topic => topic.name,
      sort: {
        name: topic => topic.name,
        partitions: topic => topic.partitions,
        replicationFactor: topic => topic.replicationFactor,
        underReplicated: topic => topic.underReplicated,
        size: topic => sizes?.get(topic.name) ?? null,
      },
    })
    const items = await withTotals(c.var.context, page.items)
    return c.json({ ...page, items, hidden } satisfies TopicsPage)
  })
  .post('/topics', async c => {
    const { admin, core, call } = c.var.context
    const { name, partitions, ...rest } = await bodyOf(c, createTopic)
    checkTopicName(name)
    await checkTopicChange(core, name, { change: 'create' }, call)
    const topics = [{ topic: name, numPartitions: partitions, ...rest }]
    await admin.createTopics({ topics }, call)
    return c.json({ name }, 201)
  })
  .get('/topics/:topic', async c => {
    const info = await topicOf(c.var.context, c.req.param('topic'))
    const managed = await findManagedTopic(c.var.context.core, info.name, c.var.context.call)
    const [topic] = await withTotals(c.var.context, [summaryOf(info, managed?.queue)])
    const refusals = {
      delete: managed && refusalOf(managed, 'delete'),
      trim: managed && refusalOf(managed, 'trim'),
      partitions: managed && refusalOf(managed, 'partitions'),
      produce: managed && refusalOf(managed, 'produce'),
    }
    return c.json({ ...(topic as Topic), topicId: info.topicId, refusals } satisfies TopicDetail)
  })
  .patch('/topics/:topic', async c => {
    const { admin, core, call } = c.var.context
    const { partitions: count, configs } = await bodyOf(c, alterTopic)
    const { name, partitions } = await topicOf(c.var.context, c.req.param('topic'))
    const resources =
      Object.keys(configs).length > 0 ? [{ type: 'topic', name, configs } as const] : []
    const topicPartitions =
      count === undefined || count === partitions.length ? [] : [{ topic: name, count }]
    const change = topicPartitions.length > 0 ? 'partitions' : undefined
    await checkTopicChange(core, name, { change, configs: Object.keys(configs) }, call)
    for (const validateOnly of [true, false]) {
      await admin.alterConfigs({ resources, validateOnly }, call)
      await admin.createPartitions({ topicPartitions, validateOnly }, call)
    }
    return c.json({})
  })
  .delete('/topics/:topic', async c => {
    const { admin, core, call } = c.var.context
    const { name } = await topicOf(c.var.context, c.req.param('topic'))
    await checkTopicChange(core, name, { change: 'delete' }, call)
    await admin.deleteTopics({ topics: [name] }, call)
    return c.json({})
  })
  .get('/topics/:topic/partitions', async c => {
    const topic = await topicOf(c.var.context, c.req.param('topic'))
    const page = pageOf(c, topic.partitions, {
      search: each => `${each.partition}`,
      sort: {
        partition: each => each.partition,
        leader: each => each.leaderId,
        inSync: each => each.isr.length,
      },
    })
    const shown = partitionsOf({ ...topic, partitions: page.items })
    const [starts, ends, sizes] = await measure(c.var.context, shown)
    const items = page.items.map(({ partition, leaderId, replicas, isr }, i): Partition => {
      return {
        partition,
        leader: leaderId < 0 ? null : leaderId,
        replicas,
        isr,
        startOffset: starts[i]?.toString() ?? null,
        endOffset: ends[i]?.toString() ?? null,
        sizeBytes: sizes[i] ?? null,
      }
    })
    return c.json({ ...page, items } satisfies PartitionsPage)
  })
  .get('/topics/:topic/configs', async c => {
    const { admin, core, call } = c.var.context
    const { name } = await topicOf(c.var.context, c.req.param('topic'))
    const query = { resources: [{ type: 'topic', name } as const], includeDocumentation: true }
    const [found] = await admin.describeConfigs(query, call)
    const managed = await findManagedTopic(core, name, call)
    const configs = configsOf(found?.configs.values() ?? [], each => each.source === 'topic').map(
      each =>
        managed && configRefusalOf(managed, each.name) ? { ...each, isReadOnly: true } : each,
    )
    return c.json({ configs } satisfies Configs)
  })

interface Summary extends Omit<Topic, 'records' | 'abortedRecords' | 'isUpperBound' | 'sizeBytes'> {
  readonly info: TopicInfo
}

function summaryOf(info: TopicInfo, queue: string | undefined): Summary {
  const { name, isInternal, partitions } = info
  return {
    info,
    name,
    isInternal,
    queue,
    partitions: partitions.length,
    replicationFactor: partitions[0]?.replicas.length ?? 0,
    underReplicated: partitions.filter(({ isr, replicas }) => isr.length < replicas.length).length,
    offline: partitions.filter(({ leaderId }) => leaderId < 0).length,
  }
}

/** Takes one request to each broker. */
async function topicSizes(
  context: RequestContext,
  topics: readonly Summary[],
): Promise<Map<string, number | undefined>> {
  const all = topics.flatMap(({ info }) => partitionsOf(info))
  const sizes = await sizesOf(context, all)
  let next = 0
  return new Map(
    topics.map(({ name, partitions }) => {
      next += partitions
      return [name, sum(sizes.slice(next - partitions, next))]
    }),
  )
}

function measure(context: RequestContext, partitions: readonly TopicPartition[]) {
  return Promise.all([
    offsetsOf(context, partitions, 'earliest'),
    offsetsOf(context, partitions, 'latest'),
    sizesOf(context, partitions),
  ])
}

/** Counts the records of as many topics as fit in `maxCountedBytes`, and the others' offsets. */
async function withTotals(context: RequestContext, topics: readonly Summary[]): Promise<Topic[]> {
  const partitions = topics.flatMap(({ info }) => partitionsOf(info))
  const [starts, ends, sizes] = await measure(context, partitions)
  let [next, leftBytes, leftTopics] = [0, maxCountedBytes, maxCountedTopics]
  return await concurrently(topics, parallelTopics, async ({ info, ...topic }) => {
    const first = next
    next += topic.partitions
    const [start, end, sizeBytes = null] = [starts, ends, sizes].map(all =>
      sum(all.slice(first, next)),
    )
    const offsets = start === undefined || end === undefined ? null : Math.max(0, end - start)
    const estimated = { ...topic, sizeBytes, records: offsets, abortedRecords: 0 }
    const bytes = sizeBytes ?? (offsets ?? 0) * assumedRecordBytes
    if (!offsets || bytes > leftBytes || leftTopics === 0)
      return { ...estimated, isUpperBound: Boolean(offsets) }
    leftBytes -= bytes
    leftTopics -= 1
    const ranges = partitionsOf(info).map((at, i) => {
      return { ...at, start: starts[first + i] ?? 0, end: ends[first + i] ?? 0 }
    })
    const key = `records ${info.topicId} ${start} ${end} ${sizeBytes}`
    const { aborted, ...count } = await context.cached(key, 60_000, call =>
      countRecords({ core: context.core, call }, ranges),
    )
    return { ...estimated, ...count, abortedRecords: aborted }
  })
}

/** Returns the sum, or undefined if any value is undefined. */
function sum(values: readonly (number | undefined)[]): number | undefined {
  const total = values.reduce<number>((all, value) => all + (value ?? Number.NaN), 0)
  return Number.isNaN(total) ? undefined : total
}
