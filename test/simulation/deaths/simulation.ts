// Generated jobs ask to run later, and then complete or die in every way, while brokers and workers
// fail. In the middle of the run, the workers are rolled back to a build without `onFailure`.

import { type Random, seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { type Kafka, KafkaError } from '@klamm/client'
import { DelayedError, defineQueue, UnrecoverableError } from '@klamm/client/queue'
import { type Simulation, simulate } from 'klamm/simulation'
import { z } from 'zod'
import { config, listAll } from '../queue/world.ts'
import { demand } from '../violation.ts'
import { checkDeaths, checkDelays, type Handled, type Plan } from './checks.ts'

const phaseMs = 5_000
const drainMs = 600_000
const ends: readonly Plan['end'][] = ['returns', 'returns', 'throws', 'refuses', 'hangs', 'invalid']

export async function simulateDeaths(seed: number): Promise<Error | undefined> {
  return await simulate({ seed, aim: false, config, limit: '1h' }, world =>
    new Run(world).go(),
  ).then(
    () => undefined,
    (error: Error) => (error.cause ?? error) as Error,
  )
}

class Run {
  readonly #world: Simulation
  readonly #random: Random
  /** A job's data and its id are its index. */
  readonly #plans: Plan[] = []
  readonly #handled: Handled[] = []
  #isRolledBack = false
  #tick = 0

  constructor(world: Simulation) {
    this.#world = world
    this.#random = seededRandom(`deaths ${world.seed}`)
  }

  async go(): Promise<void> {
    const { clock } = this.#world
    const definition = this.#define(this.#world.client(), false)
    const queue = await persistently(clock, () => definition.open())
    this.#deploy('single')
    this.#deploy('batch')
    // Until then, the store may know of no worker with the handler.
    const first = () => queue.add('work', -1, { jobId: 'first' })
    await persistently(clock, first)
    await this.#world.until(() => this.#tick > 0)
    for (const isRolledBack of [false, true, false]) {
      this.#isRolledBack = isRolledBack
      const endMs = clock.monotonicMs() + phaseMs
      while (clock.monotonicMs() < endMs) {
        const { id, key, end } = this.#plan()
        const data = end === 'invalid' ? id : Number(id)
        await persistently(clock, () => queue.add('work', data as number, { jobId: id, key }))
        await clock.sleep(this.#random.below(400))
      }
    }
    await this.#world.heal()
    const endMs = clock.monotonicMs() + drainMs
    for (let left = 1; left > 0; await clock.sleep(3_000)) {
      const { waiting, active, delayed } = await queue.getJobCounts()
      left = waiting + active + delayed
      demand('LIV', clock.monotonicMs() < endMs, () => `${left} jobs do not end`)
    }
    const jobs = (await listAll(queue)).filter(({ id }) => id !== 'first')
    checkDelays(this.#plans, jobs)
    checkDeaths(this.#plans, jobs, this.#handled)
  }

  #plan(): Plan {
    const random = this.#random
    const plan: Plan = {
      id: `${this.#plans.length}`,
      key: random.chance(0.8) ? random.pick([...'abcdef']) : undefined,
      delays: random.pick([0, 0, 1, 4]),
      end: random.pick(ends),
    }
    this.#plans.push(plan)
    return plan
  }

  #define(client: Kafka, hasOnFailure: boolean) {
    return defineQueue('work', {
      client,
      jobs: { work: { data: z.number() } },
      ...{ ordered: true, attempts: 2, schemaWait: false, partitions: 1 + (this.#world.seed % 2) },
      backoff: { type: 'fixed', delay: 100 },
      onFailure: hasOnFailure
        ? ({ id, data, rawData, failedAt }, { message }) => {
            if (this.#random.chance(0.2)) throw new Error('a passing failure')
            if (id !== 'first') this.#handled.push({ id, data, rawData, failedAt, message })
          }
        : undefined,
    })
  }

  #deploy(kind: 'single' | 'batch'): void {
    this.#world.program(kind, async process => {
      const [client, options] = [process.client(), { concurrency: 4, timeout: 500 }]
      for (;;) {
        const isRolledBack = this.#isRolledBack
        const queue = this.#define(client, !isRolledBack)
        const worker = await persistently(process.clock, () =>
          kind === 'single'
            ? queue.worker(job => this.#run(job.data), options)
            : queue.batchWorker(
                jobs =>
                  Promise.all(jobs.map(job => this.#run(job.data).then(job.complete, job.fail))),
                { ...options, size: 3 },
              ),
        )
        worker.on('error', () => {}).on('failed', () => {})
        while (this.#isRolledBack === isRolledBack) await process.clock.sleep(500)
        await worker.close({ timeoutMs: 1_000 })
      }
    })
  }

  async #run(index: number): Promise<void> {
    const [plan, tick] = [this.#plans[index], ++this.#tick]
    if (plan === undefined) return
    plan.firstRun ??= tick
    if (plan.delays-- > 0) throw new DelayedError(this.#random.pick([0, 50, 600]))
    plan.lastRun ??= tick
    if (plan.end === 'throws') throw new Error('a lasting failure')
    if (plan.end === 'refuses') throw new UnrecoverableError('refused')
    if (plan.end === 'hangs') await new Promise(() => {})
  }
}

async function persistently<T>(clock: Clock, call: () => Promise<T>): Promise<T> {
  for (; ; await clock.sleep(500)) {
    try {
      return await call()
    } catch (error) {
      if (!KafkaError.is(error)) throw error
    }
  }
}
