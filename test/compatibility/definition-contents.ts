// The `.klamm-dev` of a workspace (0.5.0 and later), whose definitions have typed values, undos,
// repeated signals, stored errors and jobs from the inbox. Run as a program, it fills a workspace,
// prints the contents, and kills itself.

import { mkdirSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import type { Kafka, Queue } from '@klamm/client'
import { defaultBroker, defineQueue, type HandlerOf, typed, UnrecoverableError } from 'klamm/queue'
import { eventually } from '../integration/eventually.ts'
import { kept, storeContents, untilCounts } from './store-contents.ts'

const hourMs = 3_600_000
const backoff = { type: 'fixed', delay: hourMs, jitter: 0 } as const

export const richValue = {
  at: new Date('2030-01-01T00:00:00Z'),
  tags: new Set(['a', 'b']),
  prices: new Map([['book', 12n]]),
  link: new URL('https://example.com/a?b'),
  bytes: [Uint8Array.of(1, 2), Buffer.from('three')],
  numbers: [Number.NaN, Number.POSITIVE_INFINITY],
}
const rich = typed<typeof richValue>()

export const values = defineQueue('values', {
  ...kept,
  state: rich,
  output: rich,
  jobs: {
    ended: { data: rich, result: rich },
    signalled: { data: rich, result: typed<unknown>(), signals: { early: rich, go: typed() } },
    bare: { data: typed<Date>(), result: typed<Date>() },
  },
})

/** A job's name says where it stands in the recording. */
export const trips = defineQueue('trips', {
  ...kept,
  backoff,
  limiter: { max: 500, duration: 1_000 },
  jobs: { booked: {}, undoing: {}, undoFailed: {}, undone: {} },
})

class Declined extends UnrecoverableError {
  readonly reason = 'no funds'
}

export const talks = defineQueue('talks', {
  ...kept,
  errors: { Declined },
  jobs: {
    chat: { signals: { message: typed<string>(), go: typed() }, result: typed<unknown>() },
    catches: { signals: { go: typed() }, result: typed<unknown>() },
    child: {},
  },
})

export function workOnValues(): Promise<AsyncDisposable> {
  return values.worker({
    async ended(job, { state }) {
      state.set(job.data)
      await job.write(job.data)
      return job.data
    },
    async signalled(job, { step }) {
      const early = await step.waitForEvent('early')
      await step.waitForEvent('go')
      return [job.data, early]
    },
    bare: job => job.data,
  })
}

/** Appends each step and undo that runs to `effects`. */
export function workOnTrips(effects: string[], isBankUp: boolean): Promise<AsyncDisposable> {
  const trip = async (
    { name }: { name: string },
    { step }: Parameters<HandlerOf<typeof trips.jobs.booked>>[1],
  ) => {
    const note = (what: string): void => void effects.push(`${name} ${what}`)
    const refund = (euros: unknown): void => {
      if (!isBankUp && name === 'undoing') throw new Error('the bank is busy')
      if (!isBankUp && name === 'undoFailed') throw new UnrecoverableError('the bank has closed')
      note(`refund ${euros}`)
    }
    const charge = (): number => {
      note('charge')
      return 12
    }
    await step.run('reserve', () => note('reserve'), { undo: () => note('release') })
    await step.run('charge', charge, { undo: refund })
    if (name !== 'booked') throw new UnrecoverableError('no such address')
    await step.sleep('rest', 48 * hourMs)
  }
  return trips.worker({ booked: trip, undoing: trip, undoFailed: trip, undone: trip })
}

export function workOnTalks(effects: string[]): Promise<AsyncDisposable> {
  const decline = (): never => {
    effects.push('decline')
    throw new Declined('declined', { cause: new RangeError('over the limit') })
  }
  return talks.worker({
    async chat(_job, { step }) {
      const next = (turn: number) => step.waitForEvent(`turn-${turn}`, { event: 'message' })
      const first = await next(1)
      await step.waitForEvent('go')
      return [first, await next(2), await next(3), await next(4)]
    },
    async catches(_job, { step }) {
      const own = await step.run('charge', decline).catch(error => error)
      const child = await step.invoke('child', talks.jobs.child, undefined).catch(error => error)
      await step.waitForEvent('go')
      return [own instanceof Declined, own.reason, `${own.cause}`, (child as Error).message]
    },
    child: decline,
  })
}

/** Its steps are stored through a serializer. */
export async function workOnSealed(kafka: Kafka, effects: string[]): Promise<Queue> {
  const queue = await kafka.queue('sealed', { ...kept, steps: { serialize, deserialize } })
  queue.worker(async (_job, { step }) => {
    const value = await step.run('value', () => new Set([effects.push('value')]))
    const fail = () => Promise.reject(new UnrecoverableError(`secret ${effects.push('error')}`))
    const message = await step.run('error', fail).catch(error => error.message)
    await step.waitForEvent('go')
    return [value instanceof Set, message]
  })
  return queue
}

async function fillHandled(kafka: Kafka): Promise<void> {
  for (const name of ['ended', 'signalled'] as const) {
    await values.add(name, richValue, { jobId: name, key: name })
  }
  await values.signal('signalled', 'early', richValue)
  {
    await using _values = await workOnValues()
    await untilCounts(values, { completed: 1, suspended: 1 })
  }
  await values.add('bare', richValue.at, { jobId: 'bare', key: 'bare' })

  for (const job of Object.values(trips.jobs)) await job.add(undefined, { jobId: job.name })
  await using _trips = await workOnTrips([], false)
  await eventually(
    async () => JSON.stringify(await trips.getJob('undoing')).includes('is busy') || undefined,
    () => 'the failed refund',
  )
  await untilCounts(trips, { suspended: 1, delayed: 1, dead: 2 })

  for (const name of ['chat', 'catches'] as const) await talks.add(name, undefined, { jobId: name })
  for (const text of ['a', 'b', 'b']) await talks.signal('chat', 'message', text, { repeat: true })
  await using _talks = await workOnTalks([])
  await eventually(
    async () => (await talks.getJob('catches'))?.steps.find(({ name }) => name === 'go'),
    () => 'the last wait of the job that catches errors',
  )
  await untilCounts(talks, { suspended: 2, dead: 1 })

  await using sealed = await workOnSealed(kafka, [])
  await sealed.add('sealed', {}, { jobId: 'sealed' })
  await untilCounts(sealed, { suspended: 1 })
}

async function fillInbox(kafka: Kafka): Promise<void> {
  await using inbox = await kafka.queue('inbox', { ...kept, partitions: 2 })
  await using producer = kafka.producer()
  const record = (key: string, headers: Record<string, string>) => ({
    ...{ key, value: '"old"' },
    headers: { 'klamm.name': key, ...headers },
  })
  const at = { 'klamm.at': `${Date.now() + hourMs}` }
  const unique = record('unique', { ...at, 'klamm.dedup': `${48 * hourMs}` })
  const messages = [record('replaced', at), record('cancelled', at), unique]
  await producer.send({ topic: 'inbox.later', messages })
  const options = { 'klamm.options': JSON.stringify({ jobId: 'options', delay: hourMs }) }
  await producer.send({ topic: 'inbox', messages: [record('options', options)] })
  await untilCounts(inbox, { delayed: 4 })
}

export function definitionContents(kafka: Kafka): Promise<unknown> {
  return storeContents(kafka, ['values', 'trips', 'talks', 'inbox'])
}

if (import.meta.main) {
  const workspace = `${process.argv[2]}`
  mkdirSync(join(workspace, 'apps/web'), { recursive: true })
  writeFileSync(join(workspace, 'pnpm-workspace.yaml'), 'packages: [apps/*]\n')
  process.chdir(join(workspace, 'apps/web'))
  process.env.NODE_ENV = 'development'
  const kafka = (await defaultBroker()).client({ logger: 'silent' })
  await fillHandled(kafka)
  await fillInbox(kafka)
  const stored = await definitionContents(kafka)
  writeSync(1, JSON.stringify({ recordedAtMs: Date.now(), stored }))
  process.kill(process.pid, 'SIGKILL')
}
