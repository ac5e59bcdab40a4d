// Reading, searching, tailing, exporting, downloading and producing records.

import type { Logger } from '@klamm/base/env'
import { ApiError, parseJson } from '@klamm/cluster/http/json-api'
import { checkTopicChange } from '@klamm/inspect/state/managed-topics'
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import type { PayloadInput, Produced } from '../../api/messages.ts'
import { acrossQueues } from '../across-queues.ts'
import type { ConsoleEnv } from '../context.ts'
import { downloader } from '../download.ts'
import { bodyOf, checked, flagParameter, int32, integerParameter, queryOf } from '../input.ts'
import { maxSearches, maxTails, tailMs } from '../limits.ts'
import { jobsOfEvent } from '../linked-jobs.ts'
import { eventStream } from '../messages/event-stream.ts'
import { exportStream } from '../messages/export.ts'
import { encode } from '../messages/payload.ts'
import { readAll, readPage, readRecord, readTail, withDecoder } from '../messages/read.ts'
import { encodeWithSchema } from '../messages/schema-input.ts'
import { maxResumeChars } from '../messages/tail.ts'
import {
  detailCharLimits,
  filtersSchema,
  maxFilterChars,
  messageOf,
  type View,
} from '../messages/view.ts'
import { Slots } from '../slots.ts'
import { topicOf } from '../topics.ts'

const formats = ['json', 'text', 'msgpack', 'hex'] as const
const format = z.enum(['auto', ...formats]).default('auto')
const formatQuery = z.object({ keyFormat: format, valueFormat: format })
const partition = integerParameter(0, 2 ** 31 - 1)

const selectionQuery = formatQuery.extend({
  partition: partition.optional(),
  search: z.string().max(maxFilterChars).optional(),
  filters: z
    .string()
    .transform(text => parseJson(text, 'filters'))
    .pipe(filtersSchema)
    .optional(),
  uncommitted: flagParameter,
})

const tailQuery = selectionQuery.extend({
  resume: z
    .string()
    .max(maxResumeChars)
    .regex(/^\d{1,9}:\d{1,15}(?:,\d{1,9}:\d{1,15})*$/)
    .optional(),
})

const messagesQuery = selectionQuery
  .extend({
    from: z.enum(['newest', 'oldest', 'offset', 'time']).default('newest'),
    offset: integerParameter(0).optional(),
    time: integerParameter(0).optional(),
    limit: integerParameter(1, 500).default(50),
    cursor: z.string().optional(),
  })
  .refine(
    query => query.from === 'newest' || query.from === 'oldest' || query[query.from] !== undefined,
    {
      error: 'offset must be set when from=offset, and time must be set when from=time',
    },
  )

const position = z.object({ topic: z.string(), partition, offset: integerParameter(0) })

const payload = z
  .discriminatedUnion('format', [
    z.strictObject({ format: z.enum(formats), text: z.string() }),
    z.strictObject({
      format: z.literal('schema'),
      text: z.string(),
      subject: z.string().min(1).max(4_096),
      version: int32(1).optional(),
      messageName: z.string().optional(),
    }),
  ])
  .nullable()

const produceRequest = z.strictObject({
  partition: z.int().min(0).optional(),
  key: payload.default(null),
  value: payload,
  headers: z
    .array(z.strictObject({ name: z.string(), value: z.string() }))
    .max(100)
    .default([]),
})

const undecoded = { keyFormat: 'hex', valueFormat: 'hex' } as const

const openTails = () => ({ count: 0 })

export function messageRoutes(log: Logger) {
  const refusal = `the limit of ${maxSearches} concurrent searches has been reached; try again later`
  const searches = new Slots(maxSearches, refusal)
  const recordAt = async (c: Context<ConsoleEnv>, view: View) => {
    const at = checked(position, c.req.param(), 'the path')
    using _slot = searches.take()
    return {
      ...at,
      record: await readRecord(c.var.context, at.topic, at.partition, at.offset, view),
    }
  }
  const download = downloader(log)
  return new Hono<ConsoleEnv>()
    .get('/topics/:topic/messages', async c => {
      const query = viewIn(c, messagesQuery)
      using _slot = searches.take()
      return c.json(await readPage(c.var.context, c.req.param('topic'), query))
    })
    .get('/topics/:topic/messages/:partition/:offset', async c => {
      const view = viewIn(c, formatQuery)
      const { partition, record } = await recordAt(c, view)
      return c.json(messageOf(partition, record, view, detailCharLimits))
    })
    .get('/topics/:topic/messages/:partition/:offset/:part{(?:key|value)}', async c => {
      const { topic, partition, offset, record } = await recordAt(c, undecoded)
      const part = c.req.param('part') === 'key' ? 'key' : 'value'
      const bytes = record[part]
      if (bytes === null) throw new ApiError('NOT_FOUND', `the record has no ${part}`)
      // Force a download, so that the browser never renders the bytes. The topic name needs no
      // escaping in the file name, because topic names contain only safe characters.
      return c.body(new Uint8Array(bytes), 200, {
        'content-type': 'application/octet-stream',
        'content-disposition': `attachment; filename="${topic}-${partition}-${offset}-${part}.bin"`,
      })
    })
    .get('/topics/:topic/messages/:partition/:offset/jobs', async c => {
      const { record, ...at } = await recordAt(c, undecoded)
      return c.json(await acrossQueues(c, queue => jobsOfEvent(queue, at, record), `${at.topic}:`))
    })
    .get('/topics/:topic/export', c => {
      const [name, view] = [c.req.param('topic'), viewIn(c, messagesQuery)]
      return download(c, async () => {
        const steps = await readAll(c.var.context, name, view)
        return { name, stream: to => exportStream({ ...to, steps, view }) }
      })
    })
    .get('/topics/:topic/tail', c => tail(c, c.req.param('topic'), log))
    .post('/topics/:topic/messages', async c => c.json(await produce(c, c.req.param('topic')), 201))
}

function viewIn<V extends View>(c: Context<ConsoleEnv>, schema: z.ZodType<V>): V & View {
  return withDecoder(c.var.context, c.req.param('topic') ?? '', queryOf(c, schema))
}

function tail(c: Context<ConsoleEnv>, topic: string, log: Logger): Response {
  const headers = {
    'content-type': 'text/event-stream',
    // Compression middleware and nginx would hold events back until a buffer is full.
    'cache-control': 'no-store, no-transform',
    'x-accel-buffering': 'no',
  }
  // Do not start the stream for a HEAD request. The response body would be dropped without being
  // cancelled, so the stream's resources would not be released.
  if (c.req.method === 'HEAD') return c.body(null, 200, headers)
  const { context } = c.var
  const { clock, core, call } = context
  const tails = context.state(openTails)
  tails.count += 1
  const isAllowed = tails.count <= maxTails
  async function* events(signal: AbortSignal) {
    if (!isAllowed) {
      throw new ApiError(
        'TOO_MANY_REQUESTS',
        `the limit of ${maxTails} concurrent live tails has been reached; stop one of them first`,
      )
    }
    yield* readTail({ ...context, call: { ...call, signal } }, topic, viewIn(c, tailQuery))
  }
  const onEnd = (): void => {
    tails.count -= 1
  }
  const closed = core.scope.signal
  return c.body(eventStream({ events, clock, maxMs: tailMs, closed, onEnd, log }), 200, headers)
}

async function produce(c: Context<ConsoleEnv>, name: string): Promise<Produced> {
  const { kafka, core, call } = c.var.context
  const { partition, key, value, headers } = await bodyOf(c, produceRequest)
  const bytesOf = (input: PayloadInput, part: 'key' | 'value') =>
    input.format === 'schema' ? encodeWithSchema(c.var.context, input, part) : encode(input, part)
  const record = {
    topic: name,
    partition,
    key: key && (await bytesOf(key, 'key')),
    value: value && (await bytesOf(value, 'value')),
    headers: headers.map(header => [header.name, header.value] as const),
  }
  const count = (await topicOf(c.var.context, name)).partitions.length
  if (partition !== undefined && partition >= count) {
    const rule = `partition must be between 0 and ${count - 1} for topic ${name}`
    throw new ApiError('INVALID_REQUEST', `${rule}, got ${partition}`)
  }
  await checkTopicChange(core, name, { change: 'produce' }, call)
  await using producer = kafka.producer({
    allowAutoTopicCreation: false,
    deliveryTimeoutMs: call.timeoutMs,
  })
  const stored = await producer.enqueue(record)
  return { partition: stored.partition, offset: `${stored.offset}` }
}
