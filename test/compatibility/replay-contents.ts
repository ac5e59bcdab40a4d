// Half-finished jobs (0.9.0 and later) whose replay is hard: races, caught errors, undos, output
// and changed code. In 0.9.0's recording, the queues `default` and `defined` have steps that were
// stored without a replay mode. Run as a program, it fills a directory, prints the contents, and
// kills itself while a step runs.

import { writeSync } from 'node:fs'
import { type JobHandler, type Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { type ServiceBroker, startBroker } from '@klamm/cluster'
import { defineQueue, typed } from 'klamm/queue'
import { eventually } from '../integration/eventually.ts'
import { kept, storeContents, untilCounts } from './store-contents.ts'

const hourMs = 3_600_000
const options = { ...kept, backoff: { type: 'fixed', delay: hourMs, jitter: 0 } } as const
export const bookedAt = new Date('2030-01-01T00:00:00Z')

export class Declined extends UnrecoverableError {
  readonly reason = 'no funds'
}

export async function startReplays(dataDirectory: string): Promise<ServiceBroker> {
  const broker = await startBroker({ dataDirectory, mode: 'inline', logLevel: 'error', env: {} })
  await broker.ready()
  return broker
}

const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

/** Each appends the steps and undos that run to `effects`, and returns what its replay has seen. */
export function handlers(effects: string[], isRecording: boolean) {
  const note = <T>(what: string, value?: T): T | undefined => {
    effects.push(what)
    return value
  }
  return {
    async date(_job, { step }) {
      const at: unknown = await step.run('book', () => note('date book', bookedAt))
      await step.sleep('rest', hourMs)
      return typeof at
    },
    async 'race of steps'(_job, { step }) {
      const slow = step.run('slow', () => pause(200).then(() => note('race slow', 'slow')))
      const winner = await Promise.race([slow, step.run('fast', () => note('race fast', 'fast'))])
      await step.run(`after ${winner}`, () => note(`race after ${winner}`))
      await slow
      await step.sleep('rest', hourMs)
      return winner
    },
    async 'race of waits'(_job, { step }) {
      const paid = step.waitForEvent('paid').then(() => 'paid')
      const winner = await Promise.race([paid, step.sleep('deadline', 50).then(() => 'late')])
      await step.run(`after ${winner}`, () => note(`waits after ${winner}`))
      await step.sleep('rest', hourMs)
      return winner
    },
    async parallel(_job, { step }) {
      const branch = async (side: string, restMs: number) => {
        await step.run(`${side} first`, () => note(`parallel ${side} first`))
        await step.sleep(`${side} rest`, restMs)
        return await step.run(`${side} last`, () => note(`parallel ${side} last`, side))
      }
      return await Promise.all([branch('left', hourMs), branch('right', 10)])
    },
    async catches(_job, { step }) {
      const decline = (): never => {
        throw new Declined(`${note('catches charge', 'declined')}`)
      }
      const error = await step.run('charge', decline).catch((thrown: unknown) => thrown)
      if (!(error instanceof Declined)) return await step.run('alert', () => note('catches alert'))
      await step.run('remind', () => note('catches remind'))
      await step.sleep('rest', hourMs)
      return error.reason
    },
    async 'fails later'(_job, { step }) {
      await step.run('charge', () => note('later charge', 12), {
        undo: euros => void note(`later refund ${euros}`),
      })
      await step.sleep('rest', hourMs)
      throw new UnrecoverableError('no such address')
    },
    async undoing(_job, { step }) {
      const release = (): void => {
        if (isRecording) throw new Error('the store is busy')
        note('undoing release')
      }
      await step.run('reserve', () => note('undoing reserve'), { undo: release })
      await step.run('charge', () => note('undoing charge'), {
        undo: () => void note('undoing refund'),
      })
      throw new UnrecoverableError('no such address')
    },
    async writes(job, { step }) {
      await job.write('before')
      await step.run('greet', () => job.write(note('writes greet', 'inside')))
      await job.write('between')
      await step.sleep('rest', hourMs)
      await job.write('after')
      return 'written'
    },
    async retries(_job, { step }) {
      await step.run('reserve', () => note('retries reserve'))
      if (isRecording) throw new Error('the bank is busy')
      return await step.run('charge', () => note('retries charge', 'charged'))
    },
    async interrupted(job, { step }) {
      await step.run('reserve', () => note('interrupted reserve'))
      return await step.run('charge', async () => {
        if (isRecording) await job.updateProgress(1).then(() => pause(hourMs))
        return note('interrupted charge', 'charged')
      })
    },
    async renamed(_job, { step }) {
      await step.run(isRecording ? 'charge' : 'take payment', () => note('renamed charge'))
      await step.sleep('rest', hourMs)
    },
  } satisfies Record<string, JobHandler<unknown, unknown>>
}

/** Calls the handler of the job's name. */
export function byName(all: Readonly<Record<string, JobHandler>>): JobHandler {
  return (job, context) => all[job.name]?.(job, context)
}

/** Its job has stored the step `audit`, and has then continued with code that lacks it. */
export function withRemovedStep(effects: string[], hasAudit: boolean): JobHandler {
  return async (_job, { step }) => {
    if (hasAudit) await step.run('audit', () => void effects.push('removed audit'))
    await step.waitForEvent('go')
    await step.run('charge', () => void effects.push('removed charge'))
    await step.sleep('rest', hourMs)
  }
}

export function definedQueue(client: Kafka) {
  return defineQueue('defined', {
    ...options,
    client,
    jobs: { date: { result: typed<unknown>() } },
  })
}

async function fillQueue(queue: Queue, replay: 'exact' | undefined): Promise<void> {
  const all = handlers([], true)
  for (const name in all) await queue.add(name, {}, { jobId: name })
  const ofMode = replay && { replay, errors: { Declined } }
  queue.worker(byName(all), { concurrency: 20, ...ofMode })
  await eventually(async () => {
    const jobs = await Promise.all(Object.keys(all).map(name => queue.getJob(name)))
    const text = JSON.stringify(jobs)
    const marks = ['after late', 'right last', 'the store is busy', '"progress":1']
    return marks.every(mark => text.includes(mark)) || undefined
  }, `the last steps in ${queue.name}`)
  await untilCounts(queue, { suspended: 8, delayed: 2, active: 1 })
}

async function fillRemoved(queue: Queue): Promise<void> {
  await queue.add('removed', {}, { jobId: 'removed' })
  {
    await using _ = queue.worker(withRemovedStep([], true))
    await untilCounts(queue, { suspended: 1 })
  }
  await queue.signal('removed', 'go')
  const effects: string[] = []
  await using _ = queue.worker(withRemovedStep(effects, false))
  await eventually(async () => effects[0], 'the step after the removed one')
  await untilCounts(queue, { suspended: 1 })
}

if (import.meta.main) {
  const kafka = (await startReplays(`${process.argv[2]}`)).client({ logger: 'silent' })
  await fillRemoved(await kafka.queue('removed', options))
  const defined = definedQueue(kafka)
  await defined.add('date', undefined, { jobId: 'date' })
  await defined.worker({ date: handlers([], true).date })
  await untilCounts(defined, { suspended: 1 })
  await fillQueue(await kafka.queue('default', options), undefined)
  await fillQueue(await kafka.queue('exact', options), 'exact')
  const stored = await storeContents(kafka, ['default', 'exact', 'removed', 'defined'])
  writeSync(1, JSON.stringify({ recordedAtMs: Date.now(), stored }))
  process.kill(process.pid, 'SIGKILL')
}
