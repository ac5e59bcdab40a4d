// The HTTP routes that count, change and export all jobs that match a filter.

import { Buffer } from 'node:buffer'
import type { Logger } from '@klamm/base/env'
import type { Serde } from '@klamm/client'
import { QueueInspector } from '@klamm/client/internal'
import { ApiError, failureOf } from '@klamm/cluster/http/json-api'
import { changeJobs, countJobs, exportJobs } from '@klamm/inspect/state/bulk-jobs'
import { jobActions, jobStates } from '@klamm/protocol/jobs'
import { Hono } from 'hono'
import { z } from 'zod'
import type { BulkResponse, JobCount } from '../../api/bulk-jobs.ts'
import type { ConsoleEnv } from '../context.ts'
import { downloader } from '../download.ts'
import { bodyOf, flagParameter } from '../input.ts'
import { linesStream } from '../messages/export.ts'
import {
  filterFields,
  label,
  maxJobs,
  queueNameIn,
  queueQueryOf,
  stepTimer,
  withoutQuery,
  withQueue,
} from '../open-queue.ts'

const states = z.array(z.enum(jobStates)).min(1).max(jobStates.length)
const refs = z.array(label).min(1).max(maxJobs)
const commaList = z.string().transform((text): unknown => text.split(','))
const token = z.string().min(1)

const queryFields = {
  ...filterFields,
  refs: commaList.pipe(refs).optional(),
  snapshot: token.optional(),
}

const countQuery = {
  ...queryFields,
  states: commaList.pipe(states),
  byError: flagParameter,
  cursor: token.optional(),
}

const exportQuery = { ...queryFields, state: z.enum(jobStates).optional() }

const bulkBody = z.strictObject({
  ...filterFields,
  action: z.enum(jobActions),
  states,
  refs: refs.optional(),
  snapshot: token,
  cursor: token.optional(),
})

export function bulkJobRoutes(log: Logger): Hono<ConsoleEnv> {
  const download = downloader(log)
  return new Hono<ConsoleEnv>()
    .get('/queues/:name/count', async c => {
      const { byError, cursor, ...selection } = queueQueryOf(c, countQuery, { isStrict: true })
      if (cursor !== undefined && selection.snapshot === undefined) {
        throw new ApiError('INVALID_REQUEST', 'a cursor must come with the snapshot of its count')
      }
      const steps = { byError, cursor, mayContinue: stepTimer(c) }
      const count = await withQueue(c, queue => countJobs(queue, selection, steps))
      return c.json({ ...count, cursor: count.cursor ?? null } satisfies JobCount)
    })
    .post('/queues/:name/bulk', withoutQuery, async c => {
      const { action, cursor, ...selection } = await bodyOf(c, bulkBody)
      const steps = { cursor, mayContinue: stepTimer(c) }
      const result = await withQueue(c, queue => changeJobs(queue, action, selection, steps))
      const { done, failed, reason = null, error } = result
      if (error !== undefined && done + failed === 0) throw error
      const interruption = error === undefined ? null : failureOf(error, 'the console').error
      if (interruption?.code === 'INTERNAL') log.error('changing jobs failed', { error })
      const response = { done, failed, reason, cursor: result.cursor ?? null, interruption }
      return c.json(response satisfies BulkResponse)
    })
    .get('/queues/:name/export', c => {
      const filter = queueQueryOf(c, exportQuery, { isStrict: true })
      const { kafka, core, call } = c.var.context
      return download(c, async resources => {
        const { name, topic } = await QueueInspector.open(core, queueNameIn(c))
        const options = { create: false, data: buffers, result: buffers, signal: call.signal }
        const pages = exportJobs(resources.use(await kafka.queue(name, options)), filter)
        // A wrong filter or a missing ACL must be an error response, not a file.
        const first = await pages.next()
        async function* chunks(): AsyncGenerator<string, readonly string[]> {
          yield first.value?.join('') ?? ''
          for await (const lines of pages) yield lines.join('')
          return []
        }
        return {
          name: `${topic}.${filter.state ?? 'all'}`,
          stream: to => linesStream(chunks(), to),
        }
      })
    })
}

const buffers: Serde<Buffer> = { serialize: data => data, deserialize: data => Buffer.from(data) }
