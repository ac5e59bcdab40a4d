// Routes that list consumer groups and share groups, show their members and lag, and reset their
// offsets.

import { type GroupOverview, KafkaError } from '@klamm/client'
import { listQueues, queueNameOf } from '@klamm/client/internal'
import { ApiError } from '@klamm/http/errors'
import { groupedBy } from '@klamm/inspect/explain/core/measures'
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
import type { GroupDetail, GroupMember, GroupPartition, GroupSummary } from '../../api/groups.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { describedFields, lagReader, listedFields, summarize } from '../groups/group-lags.ts'
import { LagHistory } from '../groups/lag-history.ts'
import { applyReset, previewReset, type ResetTarget } from '../groups/reset.ts'
import { bodyOf, checked, integerParameter, queryOf } from '../input.ts'
import { pageOf } from '../paging.ts'

/**
 * The group list can be sorted by members or lag, or filtered by topic, only if it has at most this
 * many groups. Those operations have to read the details of every group in the list.
 */
const maxSortedGroups = 2_000
const maxTopicLags = 1_000
const maxShownAssignment = 100

const groupId = z.string().min(1).max(32_767)
const topic = z.string().min(1).max(249)
const partition = z.int().min(0)

const listQuery = z.object({
  search: z.string().default(''),
  sort: z.string().default(''),
  topic: topic.optional(),
})

const previewQuery = z.object({
  groupId,
  topic,
  partitions: z
    .string()
    .transform(text => text.split(','))
    .pipe(z.array(integerParameter(0)))
    .optional(),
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
    const { state, clock, cached, core } = c.var.context
    const page = await listGroups(c)
    for (const { groupId, lag } of page.items) {
      if (lag !== null) state(newHistory).add(groupId, { timeMs: clock.wallMs(), lag })
    }
    const hasShareGroups = page.items.some(({ type }) => type === 'share')
    const queues = new Set(
      hasShareGroups ? await cached('queues', 1_000, call => listQueues(core, call)) : [],
    )
    const items = page.items.map(each =>
      each.type === 'share' && queues.has(queueNameOf(each.groupId))
        ? { ...each, queue: queueNameOf(each.groupId) }
        : each,
    )
    return c.json({ ...page, items })
  })
  .get('/group', async c => {
    const { state, clock, core, call } = c.var.context
    const { group, partitions, lags } = await readGroup(c)
    const totals = lags.totalOf(partitions)
    const history = state(newHistory)
    if (totals.lag !== null) history.add(group.groupId, { timeMs: clock.wallMs(), lag: totals.lag })
    const topicLags = [...groupedBy(partitions, each => each.topic)]
      .slice(0, maxTopicLags)
      .map(([topic, own]) => ({ topic, partitions: own.length, lag: lags.totalOf(own).lag }))
    return c.json({
      ...describedFields(group),
      ...totals,
      queue: await queueOfGroup(core, group.groupId, call),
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
        topic: each => `${each.topic} ${`${each.partition}`.padStart(10, '0')}`,
        lag: each => each.lag ?? each.maxLag ?? -1,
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

const listedSorts = {
  groupId: (each: Pick<GroupSummary, 'groupId'>) => each.groupId,
  type: (each: Pick<GroupSummary, 'type'>) => each.type,
  state: (each: Pick<GroupSummary, 'state'>) => each.state,
}

/**
 * Reads members and lag only for the groups on the requested page, unless sorting or filtering
 * depends on those values.
 */
async function listGroups(c: Context<ConsoleEnv>): Promise<Page<GroupSummary>> {
  const { context } = c.var
  const { admin, cached, call } = context
  const { search, sort, topic } = queryOf(c, listQuery)
  const all = await cached('groups', 1_000, options => admin.listGroups(options))
  const columns = {
    search: listedSorts.groupId,
    sort: {
      ...listedSorts,
      members: (each: { readonly members: number | null }) => each.members ?? -1,
      lag: (each: Pick<GroupSummary, 'groupId'> & { readonly lag?: number | null }) =>
        each.lag ?? -1,
    },
  }
  if (topic === undefined && !/^-?(members|lag)$/.test(sort)) {
    const rows = all.map(overview => ({ ...listedFields(overview), overview }))
    const page = pageOf<(typeof rows)[number]>(c, rows, columns)
    const listed = await summarize(
      context,
      page.items.map(({ overview }) => overview),
      call,
    )
    return { ...page, items: listed.map(({ summary }) => summary) }
  }
  const wanted = search.toLowerCase()
  const matches = ({ groupId }: GroupOverview): boolean => groupId.toLowerCase().includes(wanted)
  const matching = all.filter(matches)
  if (matching.length > maxSortedGroups) {
    const what = 'to sort by members, sort by lag or filter by topic'
    const rule = `${what}, the search must match at most ${maxSortedGroups} groups`
    throw new ApiError('INVALID_REQUEST', `${rule}, got ${matching.length}; narrow the search`)
  }
  // Cache only the unfiltered list. Caching each search separately would keep many large results in
  // memory.
  const load = (options: typeof call) => summarize(context, matching, options)
  const listed = await (wanted === '' ? cached('group lags', 2_000, load) : load(call))
  const selected = listed.filter(({ topics }) => topic === undefined || topics.has(topic))
  return pageOf<GroupSummary>(
    c,
    selected.map(({ summary }) => summary),
    columns,
  )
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
  const shown = groupedBy(all.slice(0, maxShownAssignment), each => each.topic)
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
