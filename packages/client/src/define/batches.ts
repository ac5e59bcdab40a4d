// The batch handler of a definition. Each job passes its schemas and the middleware like a single
// one, and those that have passed go to their handler together.

import { assert, transient } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import { invalid } from '../errors.ts'
import { type BatchLink, type RunLink, runLink } from '../queue/definitions/definitions.ts'
import type { BatchHandler, BatchJob, Job, JobContext, JobHandler } from '../queue/types/types.ts'
import { functionsOf, handlerOfAll } from './handlers.ts'
import type { JobKind } from './job-kind.ts'

/**
 * How long the jobs that have arrived wait for the next one. Its middleware may need something that
 * theirs holds, such as a connection of a pool.
 */
const maxGapMs = 100

type Arrive = (context: JobContext) => Promise<unknown>

export function batchHandlerOf(
  queue: string,
  kinds: ReadonlyMap<string, JobKind>,
  handlers: unknown,
  use: unknown,
): BatchHandler {
  const byName = new Map<string, BatchHandler>()
  for (const [{ name }, each] of functionsOf(queue, kinds, handlers)) {
    byName.set(name, (each === handlers ? each : each.bind(handlers)) as BatchHandler)
  }
  const arrivals = new WeakMap<Job, Arrive>()
  const last: JobHandler = (job, context) => arrivals.get(job)?.(context)
  const single = handlerOfAll(queue, kinds, last, use)
  return async (jobs, context) => {
    const link: BatchLink = Reflect.get(context, runLink)
    const batch = new Batch(link, context.signal)
    const runs = jobs.map((job, i) => {
      const run = link.linkOf(i)
      batch.add(job, byName.get(job.name), async arrive => {
        arrivals.set(job, arrive)
        return await single(job, contextOf(context.signal, run))
      })
      return run
    })
    link.run.onEnded = transient(error => {
      for (const run of runs) run.onEnded?.(error)
    })
    await batch.run()
  }
}

interface Member {
  readonly handler: BatchHandler | undefined
  /** Set from its arrival until its handler gets it. */
  waiting?: BatchJob | undefined
}

class Batch {
  readonly #link: BatchLink
  readonly #signal: AbortSignal
  readonly #members: Member[] = []
  /** The jobs that have neither arrived nor ended. */
  readonly #underWay = new Set<Member>()
  readonly #ends: Promise<void>[] = []
  /** The jobs that have failed with others, because their handler has thrown. */
  readonly #shared = new Set<BatchJob | undefined>()
  readonly #decided = new Set<BatchJob>()
  #timer: Timer | undefined
  #wake: (() => void) | undefined

  constructor(link: BatchLink, signal: AbortSignal) {
    this.#link = link
    this.#signal = signal
  }

  add(
    job: BatchJob,
    handler: Member['handler'],
    start: (arrive: Arrive) => Promise<unknown>,
  ): void {
    const member: Member = { handler }
    const index = this.#members.push(member) - 1
    this.#underWay.add(member)
    let given: BatchJob | undefined
    const arrive: Arrive = context =>
      new Promise((resolve, reject) => {
        assert(given === undefined, 'a job must reach its batch handler only once')
        const deciding = (settle: (value: unknown) => void) => (value: unknown) => {
          this.#decided.add(own)
          settle(value)
        }
        const own = { ...job, context, complete: deciding(resolve), fail: deciding(reject) }
        given = member.waiting = own
        this.#passed(member)
      })
    const fail = (error: unknown): void => {
      if (this.#shared.has(given)) this.#link.failWithOthers(index, error)
      else job.fail(error)
    }
    const ended = (): void => {
      member.waiting = undefined
      this.#passed(member)
    }
    this.#ends.push(start(arrive).then(job.complete, fail).then(ended))
  }

  /** Calls one handler at a time, and outside the asynchronous context of any job's middleware. */
  async run(): Promise<void> {
    while (this.#underWay.size > 0 || this.#members.some(({ waiting }) => waiting)) {
      await new Promise<void>(resolve => {
        this.#wake = resolve
        this.#schedule()
      })
      this.#wake = undefined
      for (const [handler, jobs] of this.#take()) {
        // The worker ends the undecided jobs of an aborted batch.
        if (!this.#signal.aborted) await this.#call(handler, jobs)
      }
      // The jobs that the handler has decided need a turn to pass their middleware.
      if (this.#signal.aborted) return await this.#link.clock.sleep(0)
    }
    await Promise.all(this.#ends)
  }

  async #call(handler: BatchHandler, jobs: readonly BatchJob[]): Promise<void> {
    try {
      await handler([...jobs], { signal: this.#signal })
      if (!this.#signal.aborted) for (const job of jobs) job.complete(undefined)
    } catch (error) {
      if (this.#signal.aborted) return
      for (const job of jobs) {
        if (jobs.length > 1 && !this.#decided.has(job)) this.#shared.add(job)
        job.fail(error)
      }
    }
  }

  #take(): Map<BatchHandler, BatchJob[]> {
    const groups = new Map<BatchHandler, BatchJob[]>()
    for (const member of this.#members) {
      const { handler, waiting } = member
      if (handler === undefined || waiting === undefined) continue
      if (!groups.has(handler)) groups.set(handler, [])
      groups.get(handler)?.push(waiting)
      member.waiting = undefined
    }
    return groups
  }

  #passed(member: Member): void {
    if (this.#underWay.delete(member)) this.#schedule()
  }

  #schedule(): void {
    this.#timer?.cancel()
    if (this.#wake === undefined) return
    if (this.#underWay.size === 0) this.#wake()
    else this.#timer = this.#link.clock.setTimer(maxGapMs, this.#wake)
  }
}

function contextOf(signal: AbortSignal, run: RunLink): JobContext & { [runLink]: RunLink } {
  const step = {
    run: refuse,
    sleep: refuse,
    sleepUntil: refuse,
    waitForEvent: refuse,
    waitForAnyEvent: refuse,
    invoke: refuse,
    withLimit: refuse,
    onRunEnd: refuse,
  }
  const state = { value: undefined, set: refuse, delete: refuse }
  return { signal, step, state, enqueue: refuse, [runLink]: run }
}

function refuse(): never {
  throw invalid(
    'a job of a batch has no steps, state or enqueue; use worker instead of batchWorker',
  )
}
