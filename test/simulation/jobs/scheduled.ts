// Two clients promote, update, signal, cancel and remove the delayed jobs of transactions at the
// same time, also just as they come due, while brokers fail. What the callers were told must agree
// with what the handlers saw (invariant JOB-25).

import { seededRandom } from '@klamm/base'
import { KafkaError, type Queue } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { config, listAll } from '../queue/world.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'

export const faults = ['killProcess', 'cutPower', 'restart', 'isolate', 'cutConnection'] as const
const jobsPerRound = 5
const delayMs = 400
const signals = ['a', 'b'] as const
/** From the end of the faults until the jobs must have moved on. */
const settledWithinMs = 120_000

type Action = 'promote' | 'update' | 'signal' | 'cancel' | 'remove'
const actions: readonly Action[] = ['promote', 'update', 'signal', 'signal', 'cancel', 'remove']

interface History {
  /** The calls that have reported success. */
  readonly told: { action: Action; name: string; value: number }[]
  /** By copy of the job: the values of the signals that its handler has got. */
  readonly runs: Map<number, Record<string, unknown>>
  /** Whether a call has failed with an unknown outcome. */
  isUncertain: boolean
}

export async function simulateScheduled(seed: number, durationMs = 8_000): Promise<NamesResult> {
  let run: Run | undefined
  const failure = await simulate({ seed, faults, config, limit: '30m' }, world => {
    run = new Run(world)
    return run.go(durationMs)
  }).then(
    () => undefined,
    (error: Error) => error.cause as Error,
  )
  return { failure, traceHash: run?.world.traceHash ?? '', calls: run?.calls ?? 0 }
}

class Run {
  readonly world: Simulation
  calls = 0
  readonly #random
  readonly #jobs = new Map<string, History>()

  constructor(world: Simulation) {
    this.world = world
    this.#random = seededRandom(`scheduled ${world.seed}`)
  }

  async go(durationMs: number): Promise<void> {
    const { world } = this
    const options = {
      partitions: 1 + this.#random.below(2),
      attempts: 100,
      backoff: false,
    } as const
    const open = (): Promise<Queue<number>> => {
      const kafka = world.client()
      return persistently(world, () => kafka.queue<number>('mail', options))
    }
    const [queue, other] = [await open(), await open()]
    this.#work(queue)
    const calling = this.#addAndChange([queue, other], world.clock.monotonicMs() + durationMs)
    await Promise.race([calling, world.clock.sleep(durationMs)])
    await world.heal()
    await calling
    await this.#settled(queue, ['suspended'])
    await Promise.all([...this.#jobs.keys()].map(id => queue.signal(id, 'end')))
    await this.#settled(queue, [])
    const data = new Map((await listAll(queue)).map(job => [job.id, job.data]))
    for (const [id, history] of this.#jobs) check(id, history, data.get(id))
  }

  /** No job ends before the last call, so each call meets an unfinished job. */
  #work(queue: Queue<number>): void {
    let copies = 0
    const worker = queue.worker(
      async ({ id }, { step }) => {
        const copy = await step.run('start', () => ++copies)
        if (!this.#jobs.has(id)) return
        await step.waitForEvent('end')
        const seen: Record<string, unknown> = {}
        for (const name of signals) seen[name] = await step.waitForEvent(name, { timeout: 1 })
        this.#jobs.get(id)?.runs.set(copy, seen)
      },
      { concurrency: 50 },
    )
    worker.on('error', () => {})
  }

  async #addAndChange(queues: readonly Queue<number>[], endMs: number): Promise<void> {
    const { clock } = this.world
    const random = this.#random
    const producer = this.world.client().producer({ transactionalId: 't' })
    const changes: Promise<void>[] = []
    for (let round = 0; clock.monotonicMs() < endMs; round++) {
      const runAt = Math.floor(clock.wallMs()) + delayMs
      const jobs = Array.from({ length: jobsPerRound }, (_, i) => {
        const chosen = random.chance(0.5) && { jobId: `id${round}.${i}`, dedupFor: 0 }
        const group = random.chance(0.5) ? 'g' : undefined
        return { name: 'job', data: 0, opts: { runAt, group, ...chosen } }
      })
      let ids: string[] = []
      await producer
        .transaction(async transaction => {
          ids = (await random.pick(queues).addBulk(jobs, { transaction })).map(({ id }) => id)
          for (const id of ids) this.#jobs.set(id, { told: [], runs: new Map(), isUncertain: true })
        })
        .catch(() => {
          ids = []
        })
      for (const id of ids) {
        const history = this.#jobs.get(id) as History
        history.isUncertain = false
        const startMs = runAt - clock.wallMs() - random.pick([200, 200, random.below(30)])
        for (let left = 1 + random.below(3); left > 0; left--) {
          const waited = clock.sleep(Math.max(0, startMs) + random.pick([0, 0, random.below(15)]))
          changes.push(waited.then(() => this.#change(random.pick(queues), id, history)))
        }
      }
      await clock.sleep(delayMs)
    }
    await Promise.all(changes)
  }

  async #change(queue: Queue<number>, id: string, history: History): Promise<void> {
    const [action, name] = [this.#random.pick(actions), this.#random.pick(signals)]
    const value = ++this.calls
    const calls = {
      promote: () => queue.promote(id),
      update: () => queue.update(id, { data: value }),
      signal: () => queue.signal(id, name, value),
      cancel: () => queue.cancel(id),
      remove: () => queue.remove(id),
    }
    try {
      if (await calls[action]()) history.told.push({ action, name, value })
    } catch (error) {
      if (isOutage(error)) history.isUncertain = true
      else if (!(KafkaError.is(error) && error.code === 'INVALID_RECORD_STATE')) throw error
    }
  }

  /** Waits until each job is finished, or in one of these states. */
  async #settled(queue: Queue<number>, states: readonly string[]): Promise<void> {
    const allowed = [...states, 'completed', 'cancelled']
    // A job that has left the schedule topic is in no list until it reaches the store.
    for (let [ms, calm] = [0, 0]; ms < settledWithinMs && calm < 3; ms += 1_000) {
      await this.world.clock.sleep(1_000)
      const jobs = await persistently(this.world, () => listAll(queue))
      calm = jobs.every(({ state }) => allowed.includes(state)) ? calm + 1 : 0
    }
  }
}

function check(id: string, { told, runs, isUncertain }: History, data: number | undefined): void {
  if (isUncertain) return
  const holds = (isRight: boolean, problem: string): void =>
    demand('JOB-25', isRight, () => `job ${id} ${problem}, after ${JSON.stringify(told)}`)
  const of = (action: Action) => told.filter(each => each.action === action)
  const isGone = of('cancel').length + of('remove').length > 0
  holds(runs.size === (isGone ? 0 : 1), `has run ${runs.size} times`)
  holds(of('promote').length <= 1, 'was promoted twice')
  const [seen] = runs.values()
  if (seen === undefined) return
  const updates = of('update').map(({ value }) => value)
  holds(updates.length > 0 ? updates.includes(data ?? 0) : data === 0, `has the data ${data}`)
  for (const name of signals) {
    const sent = of('signal').filter(each => each.name === name)
    const isRight = sent.length === 0 || sent.some(({ value }) => value === seen[name])
    holds(isRight, `has got ${seen[name]} as its signal ${name}`)
  }
}

export function isOutage(error: unknown): boolean {
  return KafkaError.is(error) && (error.retriable || error.code.endsWith('_TIMEOUT'))
}

export async function persistently<T>(world: Simulation, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (!isOutage(error)) throw error
      await world.clock.sleep(500)
    }
  }
}
