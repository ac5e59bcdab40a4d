// One process of the service whose worker runs the random handlers, with one build of their code.

import { present, type Random, seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { type Job, type JobContext, type JobHandler, Kafka } from '@klamm/client'
import { defineQueue, typed } from '@klamm/client/queue'
import type { SimNode } from '@klamm/sim'
import { limiter } from '../limiter.ts'
import { inMode, isRehearsal } from '../modes.ts'
import { errorClasses, interpret } from './handler.ts'
import { eventsOf, type History, type Note, type Run } from './history.ts'
import { type Change, changeOf, partsIn, type Step } from './programs.ts'
import type { Edit, Scenario } from './scenario.ts'

export const queueName = 'orders'

/** Longer than a worker waits for a step. */
export const slowMs = 70_000

export interface Build {
  /** The jobs that begin under it get no mark. */
  readonly unmarks?: boolean
  /** The kinds of steps that its handlers have, and those that `removedSteps` lists. */
  readonly has: readonly Change[]
  readonly lists: readonly Change[]
  /** `disabled` has the patches, but begins none. */
  readonly edit?: Edit | 'disabled' | undefined
}

export interface Surroundings {
  readonly scenario: Scenario
  readonly histories: ReadonlyMap<string, History>
  /** The random jobs have been added. */
  readonly isUnderWay: boolean
  note(history: History, run: Run, note: Note): void
  /** An ordinary await begins. Returns its length, which may have been shortened. */
  awaiting(ms: number): number
}

export class Service {
  readonly #node: SimNode
  readonly #clock: Clock
  readonly #kafka: Kafka
  readonly #build: Build
  readonly #outside: Surroundings
  readonly #classes = errorClasses()
  readonly #limit: ReturnType<typeof limiter>
  readonly #open = new Map<Run, History>()
  readonly #rehearsed = new WeakSet<object>()
  #close: ((timeoutMs: number) => Promise<void>) | undefined
  #isKilled = false

  constructor(node: SimNode, build: Build, outside: Surroundings) {
    const env = node.start()
    this.#node = node
    this.#clock = env.clock
    this.#kafka = new Kafka({ brokers: 'broker-1:9092', env })
    this.#build = build
    this.#outside = outside
    this.#limit = limiter(outside.scenario.slots)
  }

  async start(): Promise<void> {
    const { Declined, Expired } = this.#classes
    const parts = partsIn(this.#outside.scenario.programs.flatMap(([, { parts }]) => parts))
    const names = ['deployed', 'unsent', ...parts.map(({ name }) => name)]
    const signals = Object.fromEntries(names.map(name => [name, this.#schemaOf(name)]))
    const job = { data: typed<null>(), signals }
    const orders = defineQueue(queueName, {
      client: this.#kafka,
      attempts: 12,
      backoff: false,
      jobs: { program: job, dates: job },
      errors: { Declined, Expired },
      removedSteps: this.#build.lists.map(change => new RegExp(`^${change}`)),
    })
    if (this.#build.unmarks) {
      const worker = (await orders.open()).worker(
        inMode('unmarked', (_, given) => typesOfDates(given)),
      )
      this.#close = () => worker.close()
      return
    }
    // The context of a definition's handler does not lead to its run.
    const queue = await orders.open()
    const start = queue.worker.bind(queue) as (handler: JobHandler, options: object) => never
    const noting = (handler: JobHandler, options: object) =>
      start((job, context) => {
        if (isRehearsal(context)) this.#rehearsed.add(job)
        return handler(job, context)
      }, options)
    Object.assign(queue, { worker: noting })
    const worker = await orders.worker(
      (job, given) => {
        const context = given as unknown as JobContext
        return job.name === 'dates' ? typesOfDates(context) : this.#run(job, context)
      },
      { concurrency: this.#outside.histories.size },
    )
    worker.on('error', () => {})
    this.#close = timeoutMs => worker.close({ timeoutMs }).then(() => orders.close())
  }

  kill(): void {
    for (const [run, history] of this.#open) this.#outside.note(history, run, { is: 'killed' })
    this.#isKilled = true
    this.#node.crash('process')
  }

  /** The process lives on, and so do the handlers that the worker has dropped. */
  async close(timeoutMs: number): Promise<void> {
    await this.#close?.(timeoutMs)
  }

  /** Takes all slots of the limiter, as other work of the process would. */
  occupyLimiter(ms: number): Promise<unknown> {
    const take = () => this.#limit(() => this.#clock.sleep(this.#outside.awaiting(ms)))
    return Promise.all(Array.from({ length: this.#outside.scenario.slots }, take))
  }

  #run(job: Pick<Job, 'id' | 'attemptsMade' | 'write'>, context: JobContext): Promise<unknown> {
    const { step, signal } = context
    const { has, lists, edit } = this.#build
    const history = present(this.#outside.histories.get(job.id), 'a known job')
    const lacksSteps = ![...has, ...lists].includes('unlisted')
    const renames = edit === 'rename'
    const rehearses = this.#rehearsed.has(job)
    const given = { attemptsMade: job.attemptsMade, lacksSteps, renames }
    // A killed process may still get through the rest of its turn.
    const isUnseen = rehearses || this.#isKilled
    const run = isUnseen ? { ...given, number: 0, events: [] } : history.start(given)
    const begun: string[] = []
    history.lastBegun = begun
    const note = (note: Note): void => {
      if (note.is === 'begin') begun.push(note.name ?? '')
      if (note.is === 'call' && rehearses) history.hasRehearsedCall = true
      if (!this.#isKilled && !rehearses) this.#outside.note(history, run, note)
    }
    if (!rehearses) this.#open.set(run, history)
    note({ is: 'start', text: `(${has})` })
    signal.addEventListener('abort', () =>
      note({ is: 'aborted', text: signal.reason.code ?? signal.reason.name }),
    )
    step.onRunEnd(() => {
      this.#open.delete(run)
      note({ is: 'runEnd' })
    })
    const random = seededRandom(`${this.#outside.scenario.seed} ${job.id} ${run.number}`)
    // Only in a replay that has at least two steps ahead of it.
    if (edit === 'bug' && eventsOf(history, 'resolved').some(({ name }) => name !== 'first')) {
      note({ is: 'bug' })
      const [first] = history.program.parts
      const before =
        first?.is === 'run' && !first.undo && random.chance(0.5) && step.run('first', () => 0)
      return Promise.resolve(before).then(() => Promise.reject(new Error('the bug')))
    }
    const isOnBranch = (name: string): boolean => {
      const isNew = step.patched(name, { enabled: edit === 'patch' })
      note({ is: 'patched', name, text: `${isNew}` })
      return isNew === (changeOf(name) === 'added')
    }
    const hasPatches = edit === 'patch' || edit === 'disabled'
    return interpret(history.program, {
      step,
      renames,
      note,
      classes: this.#classes,
      limit: this.#limit,
      has: name => (hasPatches ? isOnBranch(name) : has.some(change => change === changeOf(name))),
      calls: name => eventsOf(history, 'call', name).length,
      pause: how =>
        how.startsWith('late') && eventsOf(history, 'threw').length === 0
          ? Promise.resolve()
          : this.#pause(this.#lengthOfAwait(how, random), random),
      sleep: ms => this.#clock.sleep(ms),
      write: value => job.write(value),
    })
  }

  /** Half of the signals have a schema that takes time, and not the same in each run. */
  #schemaOf(name: string) {
    const random = seededRandom(name)
    const validate = (value: unknown) =>
      this.#clock.sleep(random.pick([0, 3, 200])).then(() => ({ value }))
    return /[13579]$/.test(name) ? { '~standard': { ...typed()['~standard'], validate } } : typed()
  }

  /** Undefined for some microtasks. */
  #lengthOfAwait(how: Step['awaits'], random: Random): number | undefined {
    if (how === 'slow' || (how === 'late' && random.chance(0.7))) return slowMs
    if (how === 'short') return random.chance(0.3) ? undefined : random.pick([1, 20, 400])
    if (random.chance(0.06)) return random.pick([12_000, slowMs, this.#outside.scenario.longestMs])
    return random.chance(0.3) ? undefined : random.pick([0, 1, 20, 90, 1_500])
  }

  async #pause(ms: number | undefined, random: Random): Promise<void> {
    if (ms !== undefined) return await this.#clock.sleep(this.#outside.awaiting(ms))
    for (let left = random.pick([0, 3, 300]); left > 0; left--) await Promise.resolve()
  }
}

/** Shows the mark of a job before and after a deploy: only a marked one gets a Date back. */
async function typesOfDates({ step }: JobContext): Promise<string> {
  const before = await step.run('before', () => new Date(0))
  await step.waitForEvent('deployed')
  return `${typeof before} ${typeof (await step.run('after', () => new Date(0)))}`
}
