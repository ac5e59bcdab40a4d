// A broker without peers (0.6.0 and later) after a deploy: subscriptions, exact and held jobs,
// declarations, overrides and erasures. Run as a program, it fills a data directory, prints the
// contents, and kills itself.

import { writeSync } from 'node:fs'
import type { Kafka } from '@klamm/client'
import { type ServiceBroker, startBroker } from '@klamm/cluster'
import { defineQueue, defineTopic, type HandlerOf, typed, UnrecoverableError } from 'klamm/queue'
import { eventually } from '../integration/eventually.ts'
import { recordsOf } from './contents.ts'
import { kept, storeContents, untilCounts } from './store-contents.ts'

const hourMs = 3_600_000
const backoff = { type: 'fixed', delay: hourMs, jitter: 0 } as const

export const day = new Date('2030-01-01T00:00:00Z')

export function startAlone(dataDirectory: string): Promise<ServiceBroker> {
  return startBroker({ dataDirectory, mode: 'inline', logLevel: 'error', env: {} })
}

const order = typed<{ at: Date }>()
export const orders = defineTopic('orders', {
  events: { placed: order, paid: order, refunded: order, shipped: order, viewed: order },
  partitions: 2,
  retention: 720 * hourMs,
})

/** Without the database, `paid` waits for its retry and `refunded` dies. `viewed` is skipped. */
export function subscribe(name: string, effects: string[], isDatabaseUp: boolean) {
  return orders.subscribe(
    name,
    ({ name: event, key, data, headers }) => {
      if (!isDatabaseUp && event === 'paid') throw new Error('the database is busy')
      if (!isDatabaseUp && event === 'refunded') throw new UnrecoverableError('no such order')
      effects.push(`${key} ${event} ${data.at.getUTCFullYear()} ${headers.source}`)
    },
    { ...kept, backoff, events: ['placed', 'paid', 'refunded', 'shipped'] },
  )
}

export function publish(event: keyof typeof orders.events, key: string): Promise<unknown> {
  return orders.publish(event, { at: day }, { key, headers: { source: 'shop' } })
}

class Declined extends UnrecoverableError {
  readonly reason = 'no funds'
}

const bill = { signals: { go: typed<string>(), stop: typed<string>() }, result: typed<unknown>() }

/** A job's name says where it stands in the recording. */
export const bills = defineQueue('bills', {
  ...kept,
  replay: 'exact',
  errors: { Declined },
  jobs: { waits: bill, held: bill, charged: bill },
})

/** The build that `lacksStep` holds the jobs that it replays. */
export function workOnBills(effects: string[], lacksStep = false): Promise<AsyncDisposable> {
  const handler: HandlerOf<typeof bills.jobs.waits> = async ({ name }, { step }) => {
    const note = (what: string): Date => {
      effects.push(`${name} ${what}`)
      return day
    }
    const undo = (at?: Date) => note(`refund ${at?.getUTCFullYear()}`)
    const at = await step.run('charge', () => note('charge'), { undo })
    const decline = () => Promise.reject(new Declined(`declined on ${note('tip').toISOString()}`))
    const error = await step.run('tip', decline).catch(caught => caught)
    if (!lacksStep) await step.run('receipt', () => note('receipt'))
    const next = await step.waitForAnyEvent('next', ['go', 'stop'])
    return [at instanceof Date, error instanceof Declined, error.reason, next?.event]
  }
  return bills.worker({ waits: handler, held: handler, charged: handler })
}

const daily = { job: 'digest', every: 24 * hourMs } as const

export function mailWith(attempts: number, schedulers: readonly string[]) {
  return defineQueue('mail', {
    ...{ ...kept, attempts, concurrency: 8 },
    jobs: { digest: {} },
    schedulers: Object.fromEntries(schedulers.map(id => [id, daily])),
  })
}

async function fillSubscriptions(): Promise<void> {
  await using _billing = await subscribe('billing', [], false)
  await (await subscribe('audit', [], true)).close()
  await orders.subscription('audit').pause()
  for (const event of ['placed', 'viewed', 'paid', 'shipped'] as const) await publish(event, 'a')
  await publish('refunded', 'b')
  await using billing = await orders.subscription('billing').open()
  await eventually(async () => {
    const { completed, delayed, dead } = (await billing.getSummary()).counts
    return (completed === 1 && delayed === 1 && dead === 1) || undefined
  }, 'the events of billing')
}

async function fillBills(kafka: Kafka): Promise<void> {
  for (const job of Object.values(bills.jobs)) await job.add(undefined, { jobId: job.name })
  {
    await using _first = await workOnBills([])
    await untilCounts(bills, { suspended: 3 })
  }
  await using _second = await workOnBills([], true)
  await bills.signal('held', 'go', 'now')
  await eventually(async () => (await bills.getJob('held'))?.held, 'the hold')

  await using plain = await kafka.queue('reports', kept)
  for (const name of ['unknown', 'known']) await plain.add(name, undefined, { jobId: name })
  await using _reports = await defineQueue('reports', { jobs: { known: {} } }).worker(() => {})
  await untilCounts(plain, { waiting: 1, completed: 1 })
}

async function fillDeclarations(): Promise<void> {
  const mail = mailWith(4, ['running', 'paused', 'removed', 'obsolete'])
  await mail.overrideSettings({ concurrency: 2 })
  await mail.pauseJobScheduler('paused')
  await mail.removeJobScheduler('removed', { force: true })
}

/** Each tenant's job has enqueued a child. The erasure of `ada` has named hers, and left it. */
async function fillErasures(kafka: Kafka): Promise<void> {
  await using accounts = await kafka.queue('accounts', kept)
  await using letters = await kafka.queue('letters', kept)
  accounts.worker(({ name }, { enqueue }) => enqueue(letters, name, {}))
  for (const group of ['ada', 'bob']) await accounts.add(group, `secret of ${group}`, { group })
  await untilCounts(letters, { waiting: 2 })
  await accounts.erase({ group: 'ada' })
}

export async function deployContents(kafka: Kafka): Promise<unknown> {
  await using mail = await kafka.queue('mail', { create: false })
  const subscriptions = await orders.listSubscriptions()
  const contents = {
    stores: await storeContents(kafka, [
      'orders:billing',
      'bills',
      'reports',
      'accounts',
      'letters',
    ]),
    events: await recordsOf(kafka, 'orders'),
    subscriptions: subscriptions.map(({ name, events, deadLetters }) => [
      name,
      events,
      deadLetters,
    ]),
    settings: Object.fromEntries((await mail.describeSettings()).map(each => [each.name, each])),
    schedulers: await mail.getJobSchedulers({ removed: true }),
  }
  return JSON.parse(JSON.stringify(contents))
}

if (import.meta.main) {
  const broker = await startAlone(`${process.argv[2]}`)
  await broker.ready()
  const kafka = broker.client({ logger: 'silent' })
  await fillErasures(kafka)
  await fillSubscriptions()
  await fillBills(kafka)
  await fillDeclarations()
  const stored = await deployContents(kafka)
  writeSync(1, JSON.stringify({ recordedAtMs: Date.now(), stored }))
  process.kill(process.pid, 'SIGKILL')
}
