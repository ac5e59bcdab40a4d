// The shapes and limits of the requests in protocol/bullmq.ts.

import {
  type BullmqChild,
  type BullmqClient,
  type BullmqCommand,
  type BullmqCommands,
  type BullmqFailure,
  type BullmqNode,
  type BullmqParent,
  type BullmqPast,
  type BullmqQuery,
  type BullmqScheduler,
  type BullmqWait,
  bullmqStates,
  type ChildSet,
  type Claimer,
  childSets,
  type Deduplication,
  type Iteration,
  bullmqLimits as limits,
  type NewBullmqJob,
  type StoredScheduler,
} from '@klamm/protocol/bullmq'
import { jobLimits } from '@klamm/protocol/jobs'
import {
  base64,
  boolean,
  integer,
  list,
  number,
  object,
  oneOf,
  optional,
  or,
  pair,
  type Shape,
  tagged,
  text,
} from '../../serving/core/shapes.ts'

/** The last ms of the year 9999. */
const time = number(0, 253_402_300_799_999)
/** BullMQ accepts any number of ms, also a fraction. */
const ms = number(0, Number.MAX_SAFE_INTEGER)
const count = integer(0, Number.MAX_SAFE_INTEGER)
const flag = optional(boolean)
const label = text(jobLimits.labelLength)
const id = text(4 * jobLimits.labelLength, 1)
const token = text(4 * jobLimits.labelLength)
const key = text(8 * jobLimits.labelLength)
const topic = text(249, 1)
const payload = base64(jobLimits.payloadBytes)
const options = text(limits.optionsLength)
const priority = integer(0, jobLimits.priority)
const cursor = optional(text(4_096))
const finished = ['completed', 'failed'] as const

const failure = optional(
  object<BullmqFailure>({
    reason: optional(text(limits.reasonLength)),
    stacktrace: optional(text(limits.stacktraceLength)),
  }),
)

const jobFields = {
  name: label,
  data: payload,
  options,
  timestamp: time,
  delay: optional(ms),
  priority: optional(priority),
  lifo: flag,
  deduplication: optional(
    object<Deduplication>({
      ...{ id, ttl: optional(ms), extend: flag },
      ...{ replace: flag, reschedule: flag, keepLastIfActive: flag },
    }),
  ),
  schedulerId: optional(id),
  parent: optional(
    object<BullmqParent>({
      ...{ topic, id, queue: id, childQueue: id },
      onFailure: optional(oneOf(['fail', 'continue', 'ignore', 'remove'])),
    }),
  ),
  mayAdopt: flag,
  lostParent: optional(key),
}

const newJob = object<NewBullmqJob>({ ...jobFields, id: optional(id) })
const once = { token: key, keepMs: integer(1, 3_155_760_000_000) }
const child = object<BullmqChild & { readonly set: ChildSet }>({
  ...{ set: oneOf(childSets), topic, queue: id, id },
  value: optional(text(2 * jobLimits.payloadBytes)),
})

const past = object<BullmqPast>({
  ...once,
  attemptsMade: count,
  attemptsStarted: count,
  progress: optional(payload),
  failure,
  processedOn: optional(time),
  failedOn: optional(time),
  completed: optional(object<NonNullable<BullmqPast['completed']>>({ on: time, result: payload })),
  processedBy: optional(label),
  deduplicationId: optional(id),
  next: optional(newJob),
  dueAt: optional(time),
  stalls: optional(count),
  deferredFailure: optional(text(limits.reasonLength)),
  logs: optional(list(text(limits.logLineLength), limits.logLines)),
  children: optional(list(child, limits.flowJobs)),
  waitsForChildren: flag,
  isPending: flag,
})

const claimer = object<Claimer>({
  worker: text(jobLimits.labelLength, 1),
  name: optional(label),
  token,
  lockMs: ms,
  limiter: optional(
    object<NonNullable<Claimer['limiter']>>({ max: ms, duration: number(-(2 ** 40), 2 ** 40) }),
  ),
})

const schedulerFields = {
  id: text(3 * jobLimits.labelLength, 1),
  name: label,
  data: payload,
  options,
  pattern: optional(label),
  tz: optional(label),
  every: optional(number(1, 3_155_760_000_000)),
  offset: optional(time),
  limit: optional(ms),
  startDate: optional(integer(0, 253_402_300_799_999)),
  endDate: optional(ms),
}

const wholeTime = integer(0, 253_402_300_799_999)
const next = object<Iteration>({
  options,
  priority: optional(priority),
  lifo: flag,
  at: optional(wholeTime),
})
const ending = { id, token, now: time, failure, claimer: optional(claimer) }
/** Only a broker may say that a parent counts a child already. */
const node = object<Omit<BullmqNode, 'isAttached'>>({
  topic,
  job: object<BullmqNode['job']>({ ...jobFields, id }),
  hasChildren: flag,
})

export const commandShape = tagged<BullmqCommand, 'do'>('do', {
  add: { job: newJob, past: optional(past) },
  flow: { nodes: list(node, limits.flowJobs, 1) },
  claim: { now: time, claimer },
  finish: {
    ...ending,
    result: optional(payload),
    attempts: ms,
    keep: optional(
      object<NonNullable<BullmqCommands['finish'][0]['keep']>>({
        count: optional(ms),
        age: optional(ms),
        limit: optional(ms),
      }),
    ),
    dataPoints: optional(integer(1, limits.dataPoints)),
  },
  delay: { ...ending, delay: ms },
  retry: { ...ending, lifo: flag },
  release: { id, token },
  waitForChildren: { id, token, child: optional(key) },
  extend: { locks: list(object<BullmqCommands['release'][0]>({ id, token }), jobLimits.items), ms },
  sweep: { maxStalls: ms, intervalMs: ms, cursor },
  revive: { id, state: oneOf(finished), lifo: flag, resetsMade: flag, resetsStarted: flag },
  reviveAll: { state: oneOf([...finished, 'delayed']), count: integer(1, 2 ** 31), until: ms },
  promote: { id },
  changeDelay: { id, now: time, delay: ms },
  changePriority: { id, priority, lifo: boolean },
  updateData: { id, data: payload },
  progress: { id, value: payload },
  log: { id, text: optional(text(limits.logLineLength)), keep: optional(count) },
  remove: { id, children: oneOf(['keep', 'remove', 'ask']) },
  removeUnprocessedChildren: { id },
  detach: { id },
  clean: {
    state: oneOf(bullmqStates),
    until: optional(number(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER)),
    limit: integer(1, Number.MAX_SAFE_INTEGER),
    cursor,
  },
  obliterate: { force: boolean },
  pause: { isPaused: boolean },
  setMeta: { fields: list(pair(label, or(null, label)), 100) },
  holdLimiter: { ms },
  removeDeduplication: { id, jobId: optional(id) },
  setScheduler: { now: wholeTime, scheduler: object<BullmqScheduler>(schedulerFields), next },
  advanceScheduler: { now: wholeTime, id, after: id, next },
  importQueue: {
    keepMs: once.keepMs,
    lastId: integer(0, 1e14),
    limiter: optional(pair(count, once.keepMs)),
  },
  importKey: { id, jobId: id, ttl: once.keepMs },
  importScheduler: {
    ...once,
    scheduler: object<StoredScheduler>({
      ...schedulerFields,
      next: wholeTime,
      jobId: id,
      iterations: count,
    }),
  },
  removeScheduler: { id },
  publish: { fields: list(text(limits.eventLength), jobLimits.items), keep: optional(ms) },
  trimEvents: { keep: ms },
  listen: {},
})

const slice = { skip: integer(0, 2 ** 40), limit: integer(1, jobLimits.items) }
/** An id that no job can have is not found, and is not an error. */
const anyId = text(64 * 1024)

export const bullmqQueryShape = tagged<BullmqQuery, 'get'>('get', {
  job: { id: anyId },
  state: { id: anyId },
  overview: {},
  outbox: {},
  priority: { priority },
  range: {
    ...slice,
    state: oneOf([...bullmqStates, 'schedulers']),
    isBack: flag,
    before: optional(count),
    cursor,
  },
  logs: { ...slice, id: anyId },
  children: { ...slice, id: anyId, set: oneOf(childSets), key: optional(key) },
  deduplicated: { id: anyId },
  scheduler: { id: anyId },
  metrics: { state: oneOf(finished) },
})

const waiter = { client: label, waitMs: number(0, jobLimits.waitMs) }
const eventId: Shape<string> = value =>
  typeof value === 'string' && /^\d{1,16}(-\d{1,16})?$/.test(value)
    ? undefined
    : { path: '', text: 'must be the id of an event, such as 1700000000000-1' }
const client = object<BullmqClient>({ id: label, name: key, concurrency: optional(ms) })

export const bullmqWaitShape = tagged<BullmqWait, 'for'>('for', {
  job: { ...waiter, before: ms },
  events: { ...waiter, after: eventId },
  delivery: { ...waiter, sequence: count, topics: list(topic, limits.flowJobs) },
  present: { process: label, clients: list(client, jobLimits.items) },
  clients: {},
})
