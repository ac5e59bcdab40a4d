// The queues of a recorded release (0.2.0 and later): jobs in every state. Public API only.

import { type Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { eventually } from '../integration/eventually.ts'

const hourMs = 3_600_000
const backoff = { type: 'fixed', delay: hourMs, jitter: 0 } as const

/** The ids of the jobs of `mail`, by name. */
export type JobIds = Readonly<Record<string, string>>

export async function fillQueues(kafka: Kafka): Promise<JobIds> {
  const limiter = { max: 1_000, duration: 1_000 }
  const options = { attempts: 3, backoff, deadLetterRetention: 720 * hourMs }
  await using mail = await kafka.queue('mail', { ...options, limiter, priorities: true })
  const ids: Record<string, string> = {}
  const add = async (name: string, opts = {}): Promise<string> => {
    ids[name] = (await mail.add(name, { to: name }, opts)).id
    return ids[name]
  }
  for (const name of ['completed', 'dead', 'retrying']) await add(name)
  await add('unique', { jobId: 'unique' })
  await attempt(mail, 4)
  await eventually(async () => {
    const { delayed, dead, waiting, active } = await mail.getJobCounts()
    return (delayed === 1 && dead === 1 && waiting + active === 0) || undefined
  }, 'the retry and the dead letter')
  for (const priority of ['low', 'normal', 'high']) await add(priority, { priority })
  await add('delayed', { delay: 2 * hourMs, jobId: 'reminder', priority: 'high' })
  await mail.cancel(await add('cancelled while waiting'))
  await mail.cancel(await add('cancelled while delayed', { delay: hourMs }))
  // The first tick is about half a day after the recording.
  const pattern = `30 ${(new Date().getUTCHours() + 12) % 24} * * *`
  const template = { name: 'scheduled', data: { to: 'all' }, opts: { priority: 'low' } } as const
  await mail.upsertJobScheduler('digest', { pattern, tz: 'Europe/Berlin' }, template)

  await using ledger = await kafka.queue('ledger', { ...options, ordered: true, partitions: 2 })
  for (const name of ['retrying', 'second', 'third']) await ledger.add(name, {}, { key: 'a' })
  await ledger.add('completed', {}, { key: 'b' })
  await attempt(ledger, 2)
  return ids
}

/** Runs a worker until `count` attempts have ended. A job's name says how its attempt ends. */
async function attempt(queue: Queue, count: number): Promise<void> {
  let ended = 0
  await using worker = queue.worker(async job => {
    if (job.name === 'dead') throw new UnrecoverableError('not an address')
    if (job.name === 'retrying') throw new Error('the server is busy')
    await job.updateProgress(50)
    return { sent: job.name }
  })
  worker.on('completed', () => ended++)
  worker.on('failed', () => ended++)
  await eventually(async () => ended >= count || undefined, `the attempts in ${queue.name}`)
}

/** Everything that the queues store, as plain JSON. */
export async function queueContents(kafka: Kafka, ids: JobIds): Promise<unknown> {
  const contents: Record<string, unknown> = {}
  for (const name of (await kafka.listQueues()).sort()) {
    await using queue = await kafka.queue(name, { create: false })
    const statuses: Record<string, unknown> = {}
    for (const [job, id] of name === 'mail' ? Object.entries(ids) : []) {
      statuses[job] = await queue.getJobStatus(id)
    }
    contents[name] = {
      settings: await queue.getSettings(),
      waiting: await queue.getWaiting(),
      delayed: await queue.getDelayed(),
      schedulers: await queue.getJobSchedulers(),
      dead: await queue.deadLetters.list(),
      statuses,
    }
  }
  return JSON.parse(JSON.stringify(contents))
}

interface RecordedQueue {
  readonly waiting: readonly { readonly name: string }[]
  readonly delayed: readonly object[]
  readonly statuses: Readonly<Record<string, object>>
}

/**
 * What `queueContents` shows of share groups after their migration. A share group listed a
 * cancelled job, and a retry that held up its key, as waiting. It did not know the state of a retry
 * by its id.
 */
export function afterMigration(recorded: Record<'mail' | 'ledger', RecordedQueue>): object {
  const { mail, ledger } = recorded
  const [retrying, ...behind] = ledger.waiting
  const { timestamp: _, ...retry } = { timestamp: 0, ...retrying }
  return {
    mail: {
      ...mail,
      waiting: mail.waiting.filter(({ name }) => name !== 'cancelled while waiting'),
      statuses: { ...mail.statuses, retrying: { state: 'delayed' } },
    },
    ledger: { ...ledger, waiting: behind, delayed: [{ ...retry, attemptsMade: 1 }] },
  }
}

/** Resolves with `name attemptsMade` of each job that runs, until the queue is empty. */
export async function drain(queue: Queue, count: number): Promise<string[]> {
  const runs: string[] = []
  await using _ = queue.worker(job => void runs.push(`${job.name} ${job.attemptsMade}`))
  await eventually(
    async () => {
      const { waiting, active, delayed } = await queue.getJobCounts()
      return (runs.length >= count && waiting + active + delayed === 0) || undefined
    },
    () => `the jobs of ${queue.name}, of which these ran: ${runs}`,
  )
  return runs
}
