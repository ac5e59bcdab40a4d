// Routes that list consumer groups and share groups, show their members and lag, and reset or
// delete their offsets.

import { type GroupOverview, KafkaError } from '@klamm/client'
import { queueNameOf } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import {
  type AnyGroup,
  fetchPositions,
  findGroup,
  keyOf,
  membersByPartition,
} from '@klamm/inspect/state/groups'
import { checkGroupChange, queueOfGroup } from '@klamm/inspect/state/managed-topics'
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import type { Page } from '../../api/common.ts'
import type {
  GroupDetail,
  GroupMember,
  GroupPartition,
  GroupSummary,
  GroupsPage,
} from '../../api/groups.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { describedFields, lagReader, listedFields, summarize } from '../groups/group-lags.ts'
import { allGroups, judgeGroups, sweepGroups } from '../groups/group-sweep.ts'
import { LagHistory } from '../groups/lag-history.ts'
import { applyReset, deleteOffsets, previewReset, type ResetTarget } from '../groups/reset.ts'
import { subscriptionGroups } from '../groups/subscription-groups.ts'
import {
  bodyOf,
  checked,
  defaultFlagParameter,
  integerList,
  integerParameter,
  queryOf,
} from '../input.ts'
import { sortMs } from '../limits.ts'
import { type Columns, matching, pageOf, partitionKey, sortedColumn } from '../paging.ts'
import { allQueues } from '../queue-sweep.ts'

const maxTopicLags = 1_000
const maxShownAssignment = 100

const groupId = z.string().min(1).max(32_767)
const topic = z.string().min(1).max(249)
const partition = z.int().min(0)

const listQuery = z.object({ topic: topic.optional(), queues: defaultFlagParameter })

const previewQuery = z.object({
  groupId,
  topic,
  partitions: integerList.optional(),
  to: z.enum(['earliest', 'latest', 'time', 'offset']),
  value: z.string().optional(),
})

const resetBody = z.strictObject({
  groupId,
  topic,
  partitions: z.array(z.object({ partition, offset: integerParameter(0) })).min(1),
})

const newHistory = (): LagHistory => new LagHistory()

export const groupRoutes = new Hono<ConsoleEnv>()
  .get('/groups', async c => {
    const { state, clock } = c.var.context
    const { topic, queues: withQueues } = queryOf(c, listQuery)
    const all = await allGroups(c.var.context)
    const queues = await queuesOf(c.var.context, all)
    const showsQueues = withQueues || topic !== undefined
    const shown = all.filter(({ groupId }) => showsQueues || !queues.has(groupId))
    const hidden = showsQueues ? 0 : matching(c, [...queues.keys()], id => id).length
    const page = await listGroups(c, shown, topic)
    for (const { groupId, lag } of page.items) {
      if (lag !== null) state(newHistory).add(groupId, { timeMs: clock.wallMs(), lag })
    }
    const subscriptions = await subscriptionGroups(c.var.context, page.items)
    const items = page.items.map(each => {
      const queue = subscriptions.has(each.groupId) ? each.groupId : queues.get(each.groupId)
      return queue === undefined ? each : { ...each, queue, verdict: undefined }
    })
    return c.json({ ...page, items, hidden } satisfies GroupsPage)
  })
  .get('/group', async c => {
    const { state, clock, core, call } = c.var.context
    const { group, partitions, lags } = await readGroup(c)
    const totals = lags.totalOf(partitions)
    const history = state(newHistory)
    if (totals.lag !== null) history.add(group.groupId, { timeMs: clock.wallMs(), lag: totals.lag })
    const topicLags = [...Map.groupBy(partitions, each => each.topic)]
      .slice(0, maxTopicLags)
      .map(([topic, own]) => ({ topic, partitions: own.length, lag: lags.totalOf(own).lag }))
    const summary = { ...describedFields(group), ...totals }
    const topics = new Set(partitions.map(each => each.topic))
    const [judged] = await judgeGroups(
      c.var.context,
      [{ summary, topics, group, partitions }],
      call,
    )
    const [subscription] = await subscriptionGroups(c.var.context, [group])
    const queue = subscription ?? (await queueOfGroup(core, group.groupId, call))
    return c.json({
      ...summary,
      queue,
      verdict: queue === undefined ? judged?.summary.verdict : undefined,
      assignor: group.groupType === 'share' ? group.assignor : group.protocol,
      groupEpoch: group.groupEpoch ?? null,
      topicLags,
      history: history.of(group.groupId),
    } satisfies GroupDetail)
  })
  .get('/group/members', async c => {
    const group = await requireGroup(c.var.context, queryOf(c, z.object({ groupId })).groupId)
    const page = pageOf(c, group.members.map(memberOf), {
      search: ({ memberId, clientId, host }) => `${memberId}\n${clientId}\n${host}`,
      sort: {
        memberId: each => each.memberId,
        clientId: each => each.clientId,
        host: each => each.host,
        partitions: each => each.partitions,
      },
    })
    return c.json(page)
  })
  .get('/group/partitions', async c => {
    const { group, partitions } = await readGroup(c)
    const page = pageOf(c, partitions, {
      search: each => each.topic,
      sort: {
        topic: partitionKey,
        lag: each => each.lag ?? each.maxLag ?? null,
      },
    })
    const members = group.groupType === 'share' ? undefined : membersByPartition(group)
    const items = page.items.map(
      ({ topic, partition, offset, end, lag, maxLag, note }): GroupPartition => {
        const [member] = members?.get(keyOf({ topic, partition })) ?? []
        return {
          topic,
          partition,
          offset: offset === undefined ? null : `${offset}`,
          endOffset: end === undefined ? null : `${end}`,
          lag: lag ?? null,
          maxLag,
          note,
          memberId: member?.memberId ?? null,
          clientId: member?.clientId ?? null,
        }
      },
    )
    return c.json({ ...page, items })
  })
  .get('/group/reset-preview', async c => {
    const { context } = c.var
    const { groupId, to, value, ...selection } = queryOf(c, previewQuery)
    const number = (): number => checked(integerParameter(0), value, 'value')
    const target: ResetTarget['to'] =
      to === 'time' ? { time: number() } : to === 'offset' ? { offset: number() } : to
    await checkGroupChange(context.core, groupId, 'reset', context.call)
    const group = await requireGroup(context, groupId)
    return c.json(
      await previewReset(context.admin, group, { ...selection, to: target }, context.call),
    )
  })
  .post('/group/reset', async c => {
    const { context } = c.var
    const { groupId, topic, partitions } = await bodyOf(c, resetBody)
    await checkGroupChange(context.core, groupId, 'reset', context.call)
    await applyReset(
      context.admin,
      await requireGroup(context, groupId),
      topic,
      partitions,
      context.call,
    )
    return c.json({})
  })
  .delete('/group', async c => {
    const { admin, core, call } = c.var.context
    const query = queryOf(c, z.object({ groupId }))
    await checkGroupChange(core, query.groupId, 'delete', call)
    if ((await findGroup(admin, query.groupId, call))?.members.length) {
      const problem = `cannot delete group ${query.groupId}: it has members`
      throw new ApiError('CONFLICT', `${problem}; stop its consumers first`)
    }
    await admin.deleteGroups([query.groupId], call)
    return c.json({})
  })
  .delete('/group/offsets', async c => {
    const { context } = c.var
    const query = queryOf(c, z.object({ groupId, topic }))
    await checkGroupChange(context.core, query.groupId, 'reset', context.call)
    const group = await requireGroup(context, query.groupId)
    await deleteOffsets(context.admin, group, query.topic, context.call)
    return c.json({})
  })

/** Maps the share group of each queue to the queue's name. */
async function queuesOf(
  context: RequestContext,
  groups: readonly GroupOverview[],
): Promise<Map<string, string>> {
  const ids = groups.filter(each => listedFields(each).type === 'share').map(each => each.groupId)
  const queues = new Set(ids.length > 0 ? await allQueues(context) : [])
  return new Map(ids.flatMap(id => (queues.has(queueNameOf(id)) ? [[id, queueNameOf(id)]] : [])))
}

/**
 * Reads members and lag only for the groups on the requested page, unless sorting or filtering
 * depends on those values.
 */
async function listGroups(
  c: Context<ConsoleEnv>,
  all: readonly GroupOverview[],
  topic: string | undefined,
): Promise<Page<GroupSummary>> {
  const { context } = c.var
  const columns: Columns<GroupSummary> = {
    search: each => each.groupId,
    sort: {
      groupId: each => each.groupId,
      type: each => each.type,
      state: each => each.state,
      members: each => each.members,
      // A group that reads no topic has no lag, which is not the same as an unknown one.
      lag: each => (each.topics === 0 ? -1 : each.lag),
    },
  }
  if (topic === undefined && !['members', 'lag'].includes(sortedColumn(c))) {
    const rows = all.map(overview => ({ ...unread(overview), overview }))
    const page = pageOf<(typeof rows)[number]>(c, rows, columns)
    const shown = page.items.map(({ overview }) => overview)
    const listed = await summarize(context, shown, context.call)
    const judged = await judgeGroups(context, listed, context.call)
    return { ...page, items: judged.map(({ summary }) => summary) }
  }
  const wanted = matching(c, all, each => each.groupId)
  const sweep = await sweepGroups(context, wanted, { budgetMs: sortMs }, context.call)
  const rows = wanted.flatMap(overview => {
    const swept = sweep.get(overview.groupId)
    if (swept === undefined) return unread(overview)
    return topic === undefined || swept.topics.has(topic) ? swept.summary : []
  })
  return pageOf(c, rows, columns)
}

function unread(overview: GroupOverview): GroupSummary {
  return { ...listedFields(overview), topics: null, lag: null, error: 'not read yet' }
}

async function requireGroup({ admin, call }: RequestContext, groupId: string): Promise<AnyGroup> {
  const group = await findGroup(admin, groupId, call)
  if (group !== undefined) return group
  throw new KafkaError('GROUP_ID_NOT_FOUND', `there is no group ${groupId}`)
}

async function readGroup(c: Context<ConsoleEnv>) {
  const { context } = c.var
  const { admin, call } = context
  const group = await requireGroup(context, queryOf(c, z.object({ groupId })).groupId)
  const read = { group, positions: await fetchPositions(admin, group, call) }
  const lags = await lagReader(context.core, [read], call)
  return { group, partitions: lags.lagsOf(read), lags }
}

function memberOf(member: AnyGroup['members'][number]): GroupMember {
  const { memberId, clientId, clientHost, assignment = [] } = member
  const all = assignment.flatMap(({ topic, partitions }) =>
    partitions.map(partition => ({ topic, partition })),
  )
  const shown = Map.groupBy(all.slice(0, maxShownAssignment), each => each.topic)
  return {
    memberId,
    instanceId: ('groupInstanceId' in member ? member.groupInstanceId : undefined) ?? null,
    clientId,
    host: clientHost.replace(/^\//, ''),
    partitions: all.length,
    assignment: [...shown].map(([topic, own]) => ({
      topic,
      partitions: own.map(each => each.partition),
    })),
  }
}
