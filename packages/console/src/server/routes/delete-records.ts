// Deletes the oldest records of a topic in two steps: a preview finds the offsets, and the request
// names them, so records that arrive in between are kept.

import { ApiError } from '@klamm/cluster/http/json-api'
import { checkTopicChange } from '@klamm/inspect/state/managed-topics'
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import type { RecordsDeletion } from '../../api/topics.ts'
import type { ConsoleEnv } from '../context.ts'
import { bodyOf, checked, integerList, integerParameter, queryOf } from '../input.ts'
import { checkOffsets, offsetRangesOf, topicOf } from '../topics.ts'

const previewQuery = z.object({
  partitions: integerList.optional(),
  before: z.enum(['end', 'time', 'offset']),
  value: z.string().optional(),
})

const deleteBody = z.strictObject({
  partitions: z.array(z.object({ partition: z.int().min(0), offset: integerParameter(0) })).min(1),
})

export const deleteRecordsRoutes = new Hono<ConsoleEnv>()
  .get('/topics/:topic/delete-records', async c => {
    const { admin, call } = c.var.context
    const { partitions: selected, before, value } = queryOf(c, previewQuery)
    const limit = before === 'end' ? 0 : checked(integerParameter(0), value, 'value')
    const topic = await deletableTopicIn(c)
    const logs = await offsetRangesOf(admin, topic, selected, call)
    const queries = logs.map(({ partition }) => ({ topic, partition, at: limit }))
    const found = before === 'time' ? await admin.listOffsets(queries, call) : []
    const partitions = logs.map(({ partition, low, high }, i) => {
      // A time after the last record has no offset.
      const wanted = before === 'offset' ? limit : (found[i]?.offset ?? -1)
      const offset = wanted < 0 ? high : Math.min(Math.max(wanted, low), high)
      return { partition, offset: `${offset}`, deleted: offset - low, kept: high - offset }
    })
    return c.json({ partitions } satisfies RecordsDeletion)
  })
  .post('/topics/:topic/delete-records', async c => {
    const { admin, call } = c.var.context
    const { partitions } = await bodyOf(c, deleteBody)
    const topic = await deletableTopicIn(c)
    await checkOffsets(admin, topic, partitions, call)
    await admin.deleteTopicRecords({ topic, partitions }, call)
    return c.json({})
  })

async function deletableTopicIn(c: Context<ConsoleEnv>): Promise<string> {
  const { admin, core, call } = c.var.context
  const { name } = await topicOf(c.var.context, c.req.param('topic') ?? '')
  await checkTopicChange(core, name, { change: 'trim' }, call)
  const resources = [{ type: 'topic', name, configNames: ['cleanup.policy'] } as const]
  const [found] = await admin.describeConfigs({ resources }, { ...call, failures: 'return' })
  if (found?.value?.configs.get('cleanup.policy')?.value !== 'compact') return name
  const advice = 'produce a tombstone for a key, or set cleanup.policy=compact,delete'
  throw new ApiError('CONFLICT', `cannot delete records of the compacted topic ${name}: ${advice}`)
}
