// A broker (0.7.0 and later) whose second build is faulty: events that are passed over, set aside,
// late or rejected, a dead letter that holds its key, held and undoing jobs, and declarations of
// workers. Run as a program, it fills a directory, prints the contents, and kills itself.

import { execFileSync } from 'node:child_process'
import { writeSync } from 'node:fs'
import { join } from 'node:path'
import type { Kafka } from '@klamm/client'
import {
  defineQueue,
  defineTopic,
  type EventHandlerOf,
  type HandlerOf,
  typed,
  UnrecoverableError,
} from 'klamm/queue'
import { checkDeploy, saveDeploySample } from 'klamm/testing'
import { z } from 'zod'
import { eventually } from '../integration/eventually.ts'
import { recordsOf } from './contents.ts'
import { startAlone } from './deploy-contents.ts'
import { kept, storeContents, untilCounts } from './store-contents.ts'

/** The release runs the first two, and the test runs the last. */
type Build = 'first' | 'faulty' | 'fixed'

const hourMs = 3_600_000
const backoff = { type: 'fixed', delay: hourMs, jitter: 0 } as const
const defaults = '0.7'

class Lost extends UnrecoverableError {
  readonly depot = 'north'
}

/** An event's name says where it stands in the recording. */
export function parcelsOf(build: Build) {
  const data = z.number()
  const rejected = build === 'fixed' ? data : data.max(0)
  const all = {
    dead: data,
    behind: data,
    aside: data,
    skipped: data,
    late: data,
    passed: data,
    rejected,
  }
  // A build passes over only the names that it does not know.
  const unknown: string[] = { first: ['late', 'passed'], faulty: ['passed'], fixed: [] }[build]
  const known = Object.entries(all).filter(([name]) => !unknown.includes(name))
  return defineTopic('parcels', {
    ...{ defaults, version: 2, partitions: 1, retention: 720 * hourMs },
    events: Object.fromEntries(known) as typeof all,
  })
}

type Parcels = ReturnType<typeof parcelsOf>

function trackingOf(build: Build, effects: string[]) {
  const handler: EventHandlerOf<Parcels, keyof Parcels['events']> = async (
    { name, eventId, isLate },
    { step },
  ) => {
    if (name === 'aside') await step.run('scan', () => effects.push('scan'))
    if (build !== 'fixed') throw name === 'dead' ? new Lost('lost') : new Error('the depot is busy')
    effects.push(`${name} ${eventId}${isLate ? ' late' : ''}`)
  }
  return {
    ...{ dead: handler, behind: handler, rejected: handler },
    ...(build !== 'faulty' && { aside: handler }),
    ...(build !== 'first' && { late: handler }),
    ...(build === 'fixed' && { passed: handler }),
  }
}

export function track(build: Build, effects: string[] = []) {
  return parcelsOf(build).subscribe('tracking', trackingOf(build, effects), {
    ...{ ...kept, backoff, errors: { Lost } },
    ...{ deadLetterHoldsKey: true, schemaWait: 72 * hourMs, skip: ['skipped'] },
  })
}

/** One for each build, and one more than the builds that a subscription remembers. */
const scanNames = Array.from({ length: 17 }, (_, i) => `scan${i}`)

export const scans = defineTopic('scans', {
  ...{ defaults, partitions: 1 },
  events: Object.fromEntries([...scanNames, 'never'].map(name => [name, typed<number>()])),
})

const claim = { signals: { approved: typed<boolean>() } }
export const claims = defineQueue('claims', {
  ...{ ...kept, defaults, attempts: 4, errors: { Lost } },
  jobs: { held: claim, dead: claim },
  output: typed<unknown>(),
})

export const written = new Map([['depots', new Set([1n])]])

export function claimHandlers(build: Build, effects: string[] = []) {
  const handler: HandlerOf<typeof claims.jobs.held> = async (job, { step }) => {
    await step.run('assess', () => {
      effects.push('assess')
      return job.write(written)
    })
    if (`${job.name}` === 'dead') throw new Lost('lost')
    if (build === 'faulty') throw new TypeError('pay is not a function')
    await step.waitForEvent('approved')
  }
  return { held: handler, dead: handler }
}

/** Not exact, so its job stores how far the handler has come before its undo. */
export const refunds = defineQueue('refunds', { ...kept, backoff, jobs: { undoing: {} } })

export function workOnRefunds(build: Build, effects: string[] = []) {
  return refunds.worker(async (_job, { step }) => {
    const undo = (): void => {
      if (build !== 'fixed') throw new Error('the bank is busy')
      effects.push('release')
    }
    await step.run('reserve', () => effects.push('reserve'), { undo })
    throw new UnrecoverableError('no such parcel')
  })
}

export function toursWith(attempts: number, ids: readonly string[]) {
  const tour = { job: 'drive', every: 12 * hourMs } as const
  const schedulers = Object.fromEntries(ids.map(id => [id, tour]))
  return defineQueue('tours', { ...kept, attempts, jobs: { drive: {} }, schedulers })
}

async function fillParcels(): Promise<void> {
  const parcels = parcelsOf('fixed')
  const first = await track('first')
  for (const name of Object.keys(parcels.events) as (keyof Parcels['events'])[])
    await parcels.publish(name, 1, { key: name === 'behind' ? 'dead' : name })
  await using queue = await parcels.subscription('tracking').open()
  await untilCounts(queue, { dead: 1, waiting: 1, delayed: 2 })
  await first.close()
  await using _faulty = await track('faulty')
  // Only a waiting job is set aside.
  for (const { id, name } of (await queue.getJobs()).jobs)
    if (name === 'aside') await queue.promote(id)
  await untilCounts(queue, { dead: 1, waiting: 1, delayed: 2, blocked: 1 })
  await parcels.publish('aside', 2, { key: 'aside' })
  await eventually(async () => {
    const { passedOver } = await parcels.subscription('tracking').describe()
    return passedOver?.count === 3 || undefined
  }, 'the passed-over events')
}

async function fillScans(): Promise<void> {
  for (const name of scanNames) await (await scans.subscribe('audit', { [name]: () => {} })).close()
}

async function fillJobs(): Promise<void> {
  for (const job of [...Object.values(claims.jobs), refunds.jobs.undoing])
    await job.add(undefined, { jobId: job.name })
  {
    await using _first = await claims.worker(claimHandlers('first'))
    await untilCounts(claims, { suspended: 1, dead: 1 })
  }
  await using _faulty = await claims.worker(claimHandlers('faulty'))
  await claims.signal('held', 'approved', true)
  await eventually(async () => (await claims.getJob('held'))?.held, 'the hold')
  await using _refunds = await workOnRefunds('faulty')
  await untilCounts(refunds, { delayed: 1 })
}

async function declareTours(directory: string): Promise<void> {
  await using broker = await startAlone(join(directory, 'data'))
  await using _worker = await toursWith(4, ['kept', 'removed']).worker(() => {})
  await using admin = broker.client().admin()
  await eventually(async () => {
    const [group] = await admin.describeConfigs({ resources: [{ type: 'group', name: 'tours' }] })
    return group?.configs.get('klamm.declared')?.value?.includes('ofWorkers') || undefined
  }, "the worker's declaration")
}

/** A process without a worker replaces what one with a worker has declared. */
async function replaceTours(directory: string): Promise<void> {
  await using _broker = await startAlone(join(directory, 'data'))
  const tours = toursWith(5, ['kept'])
  await eventually(
    async () => (await tours.getJobSchedulers()).length === 1 || undefined,
    'the removal',
  )
}

const checked = (build: Build) =>
  [
    [claims, claimHandlers(build)],
    [parcelsOf(build), { tracking: trackingOf(build, []) }],
  ] as const

/** What `checkDeploy` finds in the sample. A later release may word it differently. */
export async function findingsIn(directory: string, build: Build): Promise<unknown> {
  const { jobs, findings } = await checkDeploy(checked(build), {
    against: join(directory, 'sample.jsonl'),
    otherQueues: ['refunds', 'tours'],
    allow: () => true,
    timeout: 120_000,
  })
  const ofJobs = findings.filter(({ outcome }) => outcome !== 'note' && outcome !== 'change')
  return [
    jobs,
    ...ofJobs.map(({ queue, outcome, count, ids }) => `${queue} ${outcome} ${count} ${ids}`).sort(),
  ]
}

export async function buildContents(kafka: Kafka): Promise<unknown> {
  const contents = {
    stores: await storeContents(kafka, ['claims', 'refunds', 'tours']),
    events: await recordsOf(kafka, 'parcels'),
    tracking: await parcelsOf('fixed').subscription('tracking').describe(),
  }
  return JSON.parse(JSON.stringify(contents))
}

async function record(directory: string): Promise<void> {
  for (const role of ['worker', 'api'])
    execFileSync(process.execPath, [...process.execArgv, import.meta.filename, directory, role])
  const broker = await startAlone(join(directory, 'data'))
  await broker.ready()
  const kafka = broker.client({ logger: 'silent' })
  await Promise.all([fillParcels(), fillScans(), fillJobs()])
  await saveDeploySample(checked('fixed'), { from: kafka, to: join(directory, 'sample.jsonl') })
  const findings = {
    faulty: await findingsIn(directory, 'faulty'),
    fixed: await findingsIn(directory, 'fixed'),
  }
  const stored = await buildContents(kafka)
  writeSync(1, JSON.stringify({ recordedAtMs: Date.now(), stored, findings }))
  process.kill(process.pid, 'SIGKILL')
}

if (import.meta.main) {
  const [directory = '', role] = process.argv.slice(2)
  if (role === undefined) await record(directory)
  else await (role === 'worker' ? declareTours : replaceTours)(directory)
}
