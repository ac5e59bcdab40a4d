// The job stores of a recorded release (0.3.0 and later): jobs in every state, with steps, a flow
// and tenants. Public API only.

import { type Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { eventually } from '../integration/eventually.ts'

const hourMs = 3_600_000
export const kept = { history: { age: 720 * hourMs }, deadLetterRetention: 720 * hourMs }
const states = ['waiting', 'delayed', 'blocked', 'suspended', 'completed', 'dead', 'cancelled']

/** Not `running`: its job is active, and its lock ends a few seconds after the start. */
const compared = ['orders', 'labels', 'encode', 'publish', 'imports'] as const

/**
 * The same handler suspends the jobs in the release and continues them later. It appends to
 * `effects` whatever must not happen twice. A job's name says where it waits.
 */
export function workOnOrders(orders: Queue, labels: Queue, effects: string[]): AsyncDisposable {
  return orders.worker(async ({ name, attemptsMade }, { step }) => {
    const run = <T>(what: string, fn: () => T): Promise<unknown> =>
      step.run(what, () => {
        effects.push(`${name} ${what}`)
        return fn()
      })
    const invoice = await run('invoice', () => ({ number: 17 }))
    let value: unknown
    if (name === 'sleeps') await step.sleep('rest', hourMs)
    if (name === 'waits') value = await step.waitForEvent('paid')
    if (name === 'times out') value = await step.waitForEvent('paid', { timeout: hourMs })
    if (name === 'invokes') value = await step.invoke('label', labels, 'a book')
    if (name === 'was signalled early') {
      await step.sleep('rest', hourMs)
      value = await step.waitForEvent('paid')
    }
    if (name === 'waits for both') {
      value = await Promise.all([step.waitForEvent('paid'), step.waitForEvent('packed')])
    }
    if (name === 'retries') {
      value = await run('charge', () => {
        if (attemptsMade === 0) throw new Error('the bank is busy')
        return 'charged'
      })
    }
    await run('ship', () => true)
    return { invoice, value }
  })
}

/** Leaves a worker running, so that a job is active when the process is killed. */
export async function fillStores(kafka: Kafka): Promise<void> {
  await fillSteps(kafka)
  await fillFlows(kafka)
  await fillTenants(kafka)
  const running = await kafka.queue('running', kept)
  await running.add('runs', {}, { jobId: 'runs' })
  await new Promise(started => running.worker(job => new Promise(() => started(job))))
}

async function fillSteps(kafka: Kafka): Promise<void> {
  const backoff = { type: 'fixed', delay: hourMs, jitter: 0 } as const
  await using orders = await kafka.queue('orders', { ...kept, backoff, partitions: 3 })
  await using labels = await kafka.queue('labels', kept)
  const names = ['sleeps', 'waits', 'times out', 'invokes', 'was signalled early', 'waits for both']
  for (const name of [...names, 'retries', 'ends']) await orders.add(name, {}, { jobId: name })
  await orders.signal('was signalled early', 'paid', 'early')
  await orders.signal('waits for both', 'paid', 'first')
  await using _ = workOnOrders(orders, labels, [])
  await untilCounts(orders, { suspended: names.length, delayed: 1, completed: 1 })
  await untilCounts(labels, { waiting: 1 })
}

async function fillFlows(kafka: Kafka): Promise<void> {
  await using encode = await kafka.queue('encode', { ...kept, partitions: 2 })
  await using publish = await kafka.queue('publish', kept)
  const child = (ref: string, delay = 0) => ({ ref, queue: encode, data: ref, opts: { delay } })
  await kafka.addFlow([
    ...[child('small'), child('large', hourMs), child('broken')],
    { ref: 'page', queue: publish, dependsOn: ['small', 'large'] },
    { ref: 'report', queue: publish, dependsOn: ['large', 'broken'], onDependencyFailure: 'run' },
    { ref: 'poster', queue: publish, dependsOn: ['broken'] },
  ])
  await using _ = workOnVideos(encode)
  await untilCounts(encode, { completed: 1, dead: 1, delayed: 1 })
  await untilCounts(publish, { blocked: 2, dead: 1 })
}

export function workOnVideos(encode: Queue): AsyncDisposable {
  return encode.worker(async job => {
    await job.log(`encoding ${job.name}`)
    await job.updateProgress(50)
    if (job.name === 'broken') throw new UnrecoverableError('not a video')
    return `${job.name}.mp4`
  })
}

async function fillTenants(kafka: Kafka): Promise<void> {
  const groups = { concurrency: 2, limiter: { max: 100, duration: 60_000 } }
  await using imports = await kafka.queue('imports', { ...kept, groups, partitions: 4 })
  await imports.setGroup('acme', { concurrency: 20 })
  await imports.setGroup('overdue', { paused: true })
  for (const group of ['acme', 'globex', 'overdue']) {
    const own = { group, jobId: `${group}-urgent`, dedupFor: 'finished', priority: -5 } as const
    await imports.add(`${group} later`, {}, { group, attempts: 2, timeout: hourMs })
    await imports.add(`${group} urgent`, {}, own)
  }
  await imports.add('cancelled', {}, { jobId: 'cancelled', delay: hourMs })
  await imports.cancel('cancelled')
  // The first tick is months after the recording.
  const pattern = `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`
  const template = { name: 'yearly', data: {}, opts: { group: 'acme' } }
  await imports.upsertJobScheduler('yearly', { pattern, overlap: 'skip' }, template)
  await imports.pause()
}

/** Waits until the queue has exactly these jobs. */
export async function untilCounts(
  queue: Pick<Queue, 'name' | 'getSummary'>,
  expected: Record<string, number>,
): Promise<void> {
  let found: Record<string, number> = {}
  await eventually(
    async () => {
      found = { ...(await queue.getSummary()).counts }
      const isMet = (state: string): boolean => (found[state] ?? 0) === (expected[state] ?? 0)
      return [...states, 'active'].every(isMet) || undefined
    },
    () => `${JSON.stringify(expected)} in ${queue.name}, which has ${JSON.stringify(found)}`,
  )
}

export async function resultsOf(queue: Queue): Promise<Record<string, unknown>> {
  const { jobs } = await queue.getJobs({ state: 'completed' })
  const all = await Promise.all(jobs.map(({ id }) => queue.getJob(id)))
  return Object.fromEntries(all.map(job => [job?.name, job?.result]))
}

/** Everything that the stores hold, as plain JSON. */
export async function storeContents(
  kafka: Kafka,
  names: readonly string[] = compared,
): Promise<unknown> {
  const contents: Record<string, unknown> = {}
  for (const name of names) {
    await using queue = await kafka.queue(name, { create: false })
    const { jobs: listed } = await queue.getJobs({ limit: 100 })
    const jobs: Record<string, unknown> = {}
    for (const job of listed) jobs[job.name] = await queue.getJob(job.id)
    const { groups } = await queue.getGroups()
    contents[name] = {
      settings: await queue.getSettings(),
      counts: (await queue.getSummary()).counts,
      schedulers: await queue.getJobSchedulers(),
      groups: Object.fromEntries(groups.map(group => [group.id, group])),
      jobs,
    }
  }
  return JSON.parse(JSON.stringify(contents))
}
