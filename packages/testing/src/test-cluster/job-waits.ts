// Waits for a queue to be idle, and for a job to reach a state. On a timeout, the error shows the
// jobs that were still there, and what held them up.

import { ConfigError, checkOptions, untilAborted } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { JobDetails, JobInfo, JobState, Kafka, Queue, QueueSummary } from '@klamm/client'
import { listSubscriptions, parseSubscriptionQueue, QueueInspector } from '@klamm/client/internal'
import { checkText } from '@klamm/cluster/internal/faults/checks'
import { unknownName } from '@klamm/node/config/config-names'
import { pollMs, type WaitOptions, withDeadline } from './waits.ts'

export interface JobWaitTools {
  /** Returns a client that closes all its connections when the signal aborts. */
  readonly client: (signal: AbortSignal) => Kafka
  /** The cluster's wall time. */
  readonly now: () => number
}

/** A `Queue`, or a definition. */
export type JobSource = Pick<Queue, 'name' | 'getSummary'> & {
  getJob(id: string): Promise<unknown>
}

const finalStates: readonly JobState[] = ['completed', 'dead', 'cancelled']
const states = ['waiting', 'active', 'delayed', 'blocked', 'suspended', ...finalStates]
const maxShownJobs = 5

/** Resolves when no job is waiting, running or due, and other queues know of all that ended. */
export async function waitForIdle(
  tools: JobWaitTools,
  queue: string | Pick<Queue, 'name'>,
  options: WaitOptions = {},
): Promise<void> {
  const name = nameOf(queue)
  checkOptions('waitForIdle', options)
  const seen = { text: 'the queue could not be read' }
  const describe = (): string => `for queue '${name}' to be idle: ${seen.text}`
  await withClient(tools, options, describe, async (kafka, sleep) => {
    const core = kafka.core()
    const subscribed = async (): Promise<string[]> =>
      (await listSubscriptions(core, name)).map(each => each.queue)
    const names = await queuesNamed(kafka, name, seen, sleep, subscribed)
    const readers = await Promise.all(names.map(each => readerOf(kafka, each, tools.now)))
    // Partitions are read one by one. Two equal readings show that no job has slipped between them.
    for (let before: string | undefined; ;) {
      const all = await Promise.all(readers.map(read => read()))
      const reading = all.find(each => !each.isIdle) ?? { isIdle: true, text: JSON.stringify(all) }
      if (reading.isIdle && reading.text === before) return
      before = reading.isIdle ? reading.text : undefined
      if (reading.isIdle) continue
      seen.text = reading.text
      await sleep()
    }
  })
}

/** Resolves with the job. Rejects at once if it has ended in another state. */
export async function waitForJob(
  tools: JobWaitTools,
  queue: string | JobSource,
  jobId: string,
  state: JobState,
  options: WaitOptions = {},
): Promise<JobDetails> {
  const name = nameOf(queue)
  checkText('jobId', jobId)
  checkText('state', state)
  if (!states.includes(state)) throw new ConfigError(`state: ${unknownName(state, states)}`)
  checkOptions('waitForJob', options)
  const seen = { text: 'the job could not be read' }
  const describe = (): string =>
    `for job '${jobId}' of queue '${name}' to be ${state}: ${seen.text}`
  return await withClient(tools, options, describe, async (kafka, sleep) => {
    if (typeof queue === 'string') await queuesNamed(kafka, name, seen, sleep)
    // The caller's object has the serializers.
    const opened = typeof queue === 'string' ? await kafka.queue(name, { create: false }) : queue
    for (; ; await sleep()) {
      const job = (await opened.getJob(jobId)) as JobDetails | undefined
      if (job?.state === state) return job
      const summary = job?.state === 'waiting' ? await opened.getSummary() : undefined
      seen.text = job
        ? [...describeJob(job, tools.now()), ...(summary ? hindrances(summary) : [])].join('; ')
        : 'there is no such job, or its history has expired'
      if (job && finalStates.includes(job.state)) throw new ConfigError(`cannot wait ${describe()}`)
    }
  })
}

function nameOf(queue: string | { readonly name: string; readonly queueName?: string }): string {
  const name = typeof queue === 'string' ? queue : (queue?.queueName ?? queue?.name)
  if (typeof name === 'string') return name
  throw new ConfigError(`queue must be a Queue or the name of one, got ${queue}`)
}

/** The calls of a queue take no signal, so the deadline does not wait for `wait` to end. */
async function withClient<T>(
  tools: JobWaitTools,
  options: WaitOptions,
  describe: () => string,
  wait: (kafka: Kafka, sleep: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const closed = new AbortController()
  try {
    return await withDeadline(nodeClock, options, describe, signal => {
      const sleep = (): Promise<void> => nodeClock.sleep(pollMs, closed.signal)
      return untilAborted(wait(tools.client(closed.signal), sleep), signal)
    })
  } finally {
    closed.abort()
  }
}

/** The program under test may be about to create the queue. */
async function queuesNamed(
  kafka: Kafka,
  name: string,
  seen: { text: string },
  sleep: () => Promise<void>,
  further?: () => Promise<string[]>,
): Promise<string[]> {
  for (; ; await sleep()) {
    const names = await kafka.listQueues()
    const found = [...names.filter(each => each === name), ...((await further?.()) ?? [])]
    if (found.length > 0) return found
    const shown =
      names.slice(0, maxShownJobs).join(', ') + (names.length > maxShownJobs ? ', …' : '')
    seen.text = `there is no such queue; the cluster has ${shown || 'none'}`
  }
}

interface Reading {
  readonly isIdle: boolean
  readonly text: string
}

/** A subscription is not idle while its topic has events that are not jobs yet. */
async function readerOf(
  kafka: Kafka,
  name: string,
  now: () => number,
): Promise<() => Promise<Reading>> {
  const [queue, core] = [await kafka.queue(name, { create: false }), kafka.core()]
  const inspector = await QueueInspector.open(core, name)
  const of = queue.isStore ? parseSubscriptionQueue(name) : undefined
  if (of === undefined) return () => read(queue, inspector, now)
  return async () => {
    // An ordinary queue may have such a name too.
    const info = (await listSubscriptions(core, of.topic)).find(each => each.queue === name)
    const { isIdle, text } = await read(queue, inspector, now, info !== undefined)
    if (info === undefined) return { isIdle, text }
    const workers = isIdle && info.workers === 0 ? 'no worker is connected' : undefined
    const unread = `${info.unread} event(s) of subscription '${of.name}' are not jobs yet`
    const isUnread = info.unread > 0
    const lines = isIdle && isUnread ? [unread, workers] : [unread, text]
    return { isIdle: isIdle && !isUnread, text: lines.filter(Boolean).join('; ') }
  }
}

async function read(
  queue: Queue,
  inspector: QueueInspector,
  now: () => number,
  isSubscription = false,
): Promise<Reading> {
  if (!queue.isStore) {
    const { waiting, active } = await queue.getJobCounts()
    return { isIdle: waiting + active === 0, text: `${waiting} waiting, ${active} active` }
  }
  const summary = await queue.getSummary()
  const undelivered = await inspector.undelivered()
  const { counts, totals, nextDueAt = Number.POSITIVE_INFINITY, bullmq } = summary
  const isDue = nextDueAt <= (bullmq === undefined ? now() : nodeClock.wallMs())
  // A job without a handler waits for a deploy, as a delayed one waits for its time.
  const unhandled = isSubscription ? 0 : (summary.unhandled?.jobs ?? 0)
  if (counts.waiting - unhandled + counts.active + undelivered === 0 && !isDue) {
    return { isIdle: true, text: JSON.stringify([counts, totals]) }
  }
  const lines = [`${counts.waiting} waiting, ${counts.active} active`]
  if (isDue) lines.push('a delayed job is due')
  if (undelivered > 0) lines.push(`${undelivered} message(s) to other queues are not delivered`)
  if (counts.waiting > 0 || isDue) lines.push(...hindrances(summary))
  for (const state of ['active', 'waiting'] as const) {
    if (counts[state] === 0) continue
    const { jobs } = await queue.getJobs({ state, order: 'oldest', limit: maxShownJobs })
    lines.push(...jobs.map(job => `job '${job.id}' (${job.name}) ${stateOf(job, now())}`))
  }
  return { isIdle: false, text: lines.join('; ') }
}

const heldBy = {
  pause: 'the queue is paused',
  concurrency: "the queue's concurrency limit is reached",
  rate: "the queue's rate limit is reached",
  groups: 'the groups of the waiting jobs are paused or at their limits',
  version: 'the waiting jobs have a higher version than all workers',
  state: 'the queue has state, and no worker has that option',
  outbox: 'too many enqueued jobs have not reached their queues',
}

function hindrances(summary: QueueSummary): string[] {
  const held = summary.heldBy === undefined ? [] : [heldBy[summary.heldBy]]
  return summary.workers.length === 0 ? [...held, 'no worker is connected'] : held
}

function stateOf({ state, worker, runAt, attemptsMade, error }: JobInfo, nowMs: number): string {
  const where = worker === undefined ? '' : ` on ${worker}`
  const when = state === 'delayed' && runAt !== undefined ? ` ${dueIn(runAt, nowMs)}` : ''
  const attempts = attemptsMade > 0 ? ` after ${attemptsMade} attempt(s)` : ''
  return `is ${state}${where}${when}${error === undefined ? '' : `${attempts}, error: ${error}`}`
}

function describeJob(job: JobDetails, nowMs: number): string[] {
  const steps = job.state === 'suspended' ? job.steps.filter(step => !step.endedAt) : []
  const open = job.dependencies.filter(({ state }) => !finalStates.includes(state as JobState))
  return [
    `it ${stateOf(job, nowMs)}`,
    ...steps.slice(0, maxShownJobs).map(({ kind, name, until }) => {
      return `it waits in the ${kind} step '${name}'${until ? ` ${dueIn(until, nowMs)}` : ''}`
    }),
    ...open.slice(0, maxShownJobs).map(({ ref, queue }) => `it waits for '${ref}' in ${queue}`),
  ]
}

function dueIn(atMs: number, nowMs: number): string {
  return `for another ${Math.max(0, Math.ceil((atMs - nowMs) / 1_000))} s (see clock.advance)`
}
