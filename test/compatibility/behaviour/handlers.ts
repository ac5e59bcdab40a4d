// Runs generated handlers in virtual time, through the public API, and notes what each job sees.

import { type Random, seededRandom } from '@klamm/base'
import {
  type Job,
  type JobContext,
  type Queue,
  type Steps,
  UnrecoverableError,
} from '@klamm/client'
import { defineQueue, typed } from '@klamm/client/queue'
import { type Simulation, simulate } from '@klamm/cluster/simulation'
import { limiter } from '../../simulation/steps/limiter.ts'
import type { Case, Seen } from './cases.ts'

/** What the generators of `test/simulation/steps` have in common. */
interface Generator {
  programOf(random: Random): object
  interpret(program: object, world: object): Promise<unknown>
}

class Declined extends Error {}
class Expired extends Declined {}
class Unlisted extends Error {}
const classes = { Declined, Expired, Unlisted, RangeError }

const jobCount = 24
const jobGapMs = 700
/** A cancellation and the signal `deployed` come when the job has come to rest. */
const restMs = 40_000
const settings = { attempts: 3, backoff: { type: 'fixed', delay: 3_000, jitter: 0 } } as const
const config = { 'offsets.topic.num.partitions': 1 }

/** `timing` decides the delays of the network and the disk, and nothing else. */
export async function runHandlers(
  given: Case,
  timing: number,
  generator: Generator,
): Promise<Seen> {
  const seen: Seen = {}
  await simulate({ seed: timing, brokers: 1, faults: [], config, limit: '1h' }, async world => {
    const jobs = Array.from(
      { length: jobCount },
      (_, i) => new WatchedJob(`job-${i}`, given, generator, world),
    )
    const handler = (job: Job, { step }: JobContext) =>
      jobs
        .find(({ id }) => id === job.id)
        ?.handle(job, given.isBeforeExact ? olderSteps(step) : step)
    const kafka = world.client({ logger: 'silent' })
    const children = await kafka.queue('children')
    children.worker(({ data }) =>
      data ? Promise.reject(new UnrecoverableError('no child')) : 'child',
    )
    const mode = given.replay && { replay: given.replay, errors: { Declined, Expired } }
    const queue = await kafka.queue('programs', settings)
    const options = { concurrency: jobCount, ...given.restoring }
    if (given.api === 'queue') queue.worker(handler, { ...options, ...mode })
    else {
      const names = jobs.flatMap(job => job.names)
      const signals = Object.fromEntries([...names, 'unsent'].map(name => [name, typed()]))
      const defined = { jobs: { program: { signals } }, client: kafka, ...mode }
      await defineQueue('programs', defined).worker({ program: handler as never }, options)
    }
    await Promise.all(
      jobs.map((job, i) => world.clock.sleep(i * jobGapMs).then(() => job.drive(queue))),
    )
    for (const job of jobs) seen[job.id] = await job.lines(queue)
  })
  return seen
}

/** Drops the option `undoOnError`. */
function olderSteps(step: Steps): Steps {
  const run = (name: string, work: () => unknown, given: { undoOnError?: boolean } = {}) => {
    const { undoOnError: _, ...options } = given
    return step.run(name, work, options)
  }
  return new Proxy(step, {
    get: (_, name) => (name === 'run' ? run : Reflect.get(step, name).bind(step)),
  })
}

class WatchedJob {
  readonly id: string
  /** Of the program's steps. */
  readonly names: string[] = []
  readonly #generator: Generator
  readonly #clock: Simulation['clock']
  readonly #program: { readonly cancelAt?: number }
  readonly #signals: { name: string; signalMs: number }[] = []
  readonly #limit = limiter(2)
  readonly #calls = new Map<unknown, number>()
  readonly #runs: { label: string; readonly notes: string[] }[] = []

  constructor(id: string, given: Case, generator: Generator, { clock }: Simulation) {
    this.id = id
    this.#generator = generator
    this.#clock = clock
    const random = seededRandom(`${given.seed} ${id}`)
    this.#program = JSON.parse(JSON.stringify(generator.programOf(random)), (key, value) => {
      if (key === 'name') this.names.push(value)
      if (value?.signalMs !== undefined) this.#signals.push(value)
      // Equal durations would leave the winner of a race to the network.
      if (['ms', 'timeout', 'signalMs'].includes(key) && value > 0) return value + random.below(900)
      return given.isBeforeExact && value === 'anyEvent' ? 'event' : value
    })
  }

  async drive(queue: Queue): Promise<void> {
    const [{ id }, clock] = [this, this.#clock]
    await queue.add('program', undefined, { jobId: id })
    const sent = this.#signals.map(({ name, signalMs }) =>
      clock.sleep(signalMs).then(() => queue.signal(id, name, 'the signal')),
    )
    await Promise.all([...sent, clock.sleep(restMs)])
    if (this.#program.cancelAt === undefined) await queue.signal(id, 'deployed', true)
    else await queue.cancel(id)
    await clock.sleep(restMs)
  }

  async handle(job: Job, step: Steps): Promise<unknown> {
    const run = { label: `attempt ${job.attemptsMade + 1}`, notes: [] as string[] }
    this.#runs.push(run)
    const calls = (name: unknown): number => this.#calls.get(name) ?? 0
    const note = ({ is, name, text, error, value }: Record<string, unknown>): void => {
      if (is === 'call') this.#calls.set(name, calls(name) + 1)
      if (is === 'undo') run.label = 'undoing'
      run.notes.push([is, name, text ?? error ?? JSON.stringify(value)].filter(Boolean).join(' '))
    }
    try {
      return await this.#generator.interpret(this.#program, {
        ...{ step, classes, calls, note, limit: this.#limit, has: () => true },
        sleep: (ms: number) => this.#clock.sleep(ms),
        pause: (how: string) => this.#clock.sleep(how === 'slow' ? 7_000 : 37),
        log: (text: string) => job.log(text),
        write: (value: string) => job.write(value),
      })
    } catch (error) {
      note({ is: 'catch', text: `${error}` })
      throw error
    } finally {
      note({ is: 'finally' })
    }
  }

  /** A version may replay more or less often, so what a replay repeats is listed once. */
  async lines(queue: Queue): Promise<string[]> {
    const all = this.#runs.flatMap(({ label, notes }) => notes.map(note => `${label}: ${note}`))
    const isCounted = (line: string): boolean => /^[\w ]+: (call|undo|catch|finally)\b/.test(line)
    const { state, result, error, attemptsMade, undo, finishedAt } = (await queue.getJob(this.id))!
    const output: string[] = []
    try {
      for await (const { value } of finishedAt ? queue.output(this.id) : [])
        output.push(`output: ${value}`)
    } catch (error) {
      output.push(`output: ${(error as { code?: string }).code}`)
    }
    return [
      `end: ${JSON.stringify({ state, result, error, attemptsMade, undo: undo?.state })}`,
      ...all.filter((line, i) => isCounted(line) || all.indexOf(line) === i),
      ...output,
    ].map(line => line.replaceAll(/\b\w{6,}\.[\w-]{10,}/g, 'ID'))
  }
}
