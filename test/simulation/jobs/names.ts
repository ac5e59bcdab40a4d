// Drives the public client against a queue whose partitions grow, while its clients are killed,
// paused and cut off in the middle of their calls. It checks what the callers were told.

import { type Random, seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { type Kafka, KafkaError, type Queue } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { partitionOfKey } from '../../../packages/broker/src/jobs/state/placement.ts'
import { config, listAll } from '../queue/world.ts'
import { demand } from '../violation.ts'
import { HeldOutbox } from './held-outbox.ts'
import { stallAdds } from './stalled-adds.ts'

const faults = ['killProcess', 'clog', 'freeze', 'cutConnection', 'blockOneWay'] as const
const groups = [...'abcdefgh']
/** For this long all clients add the same id. */
const roundMs = 250
/** How long the hold of a dead client may delay others, with room for their requests. */
const takeOverMs = 10_000

export interface NamesResult {
  readonly failure: Error | undefined
  readonly traceHash: string
  readonly calls: number
}

export async function simulateNames(seed: number, durationMs = 12_000): Promise<NamesResult> {
  let run: Run | undefined
  const failure = await simulate({ seed, aim: false, faults, config, limit: '30m' }, world => {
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
  readonly #random: Random
  /** By id: what each `add` that has resolved said about `duplicate`. */
  readonly #answers = new Map<string, boolean[]>()
  readonly #schedulers = new Set<string>()
  /** By id: whether the early job was cancelled or signalled. */
  readonly #changed = new Map<string, 'cancelled' | 'signalled'>()
  #isOver = false

  constructor(world: Simulation) {
    this.world = world
    this.#random = seededRandom(`names ${world.seed}`)
  }

  async go(durationMs: number): Promise<void> {
    const { world } = this
    const kafka = world.client()
    let partitions = 1 + this.#random.below(3)
    const queue = await this.#persistently(() => kafka.queue('mail', { partitions }))
    const early = await this.#persistently(() => kafka.queue('early', { partitions }))
    for (const name of ['a', 'b', 'c'])
      world.program(name, process => this.#compete(process.client(), process.clock))
    const changing = this.#changeEarlyJobs(kafka, early)
    changing.catch(() => {})
    for (let i = 0; i < 2; i++) {
      await world.clock.sleep(durationMs / 3)
      partitions += 1 + this.#random.below(2)
      for (const name of ['mail', 'early']) {
        await this.#persistently(() => world.client().queue(name, { partitions }))
      }
    }
    await world.clock.sleep(durationMs / 3)
    this.#isOver = true
    await world.heal()
    await changing
    await this.#checkIds(queue)
    await this.#checkSchedulers(queue)
    await this.#checkEarlyJobs(early)
    await this.#checkStaleClient()
    await this.#checkSlowClient()
  }

  async #compete(kafka: Kafka, clock: Clock): Promise<void> {
    const queue = await this.#persistently(() => kafka.queue('mail'), clock)
    const repeat = async (call: (round: number, group: string) => Promise<void>): Promise<void> => {
      while (!this.#isOver) {
        await clock.sleep(roundMs - (clock.wallMs() % roundMs))
        const round = Math.round(clock.wallMs() / roundMs)
        await this.#persistently(() => call(round, this.#random.pick(groups)), clock)
      }
    }
    await Promise.all([
      repeat(async (round, group) => {
        const jobId = `id${round}`
        const answers = this.#answers.get(jobId) ?? []
        this.#answers.set(jobId, answers)
        answers.push((await queue.add('job', 1, { jobId, group })).duplicate)
      }),
      repeat(async (round, group) => {
        const id = `s${round >> 1}`
        await queue.upsertJobScheduler(id, { every: 86_400_000 }, { opts: { group } })
        this.#schedulers.add(id)
      }),
    ])
  }

  async #changeEarlyJobs(kafka: Kafka, queue: Queue): Promise<void> {
    const random = this.#random
    const outbox = new HeldOutbox()
    const inFlow = async (group: string) => {
      const nodes = [{ ref: 'first' }, { ref: 'second', opts: { group } }]
      return (await kafka.addFlow(nodes.map(each => ({ ...each, queue, data: 1 })))).jobs.second!
    }
    for (let n = 0; !this.#isOver; n++) {
      const [group, jobId] = [random.pick(groups), random.chance(0.5) ? `early${n}` : undefined]
      const { id } = await this.#persistently(() =>
        random.chance(0.5) ? inFlow(group) : queue.add('job', 1, { db: outbox.db, group, jobId }),
      )
      if (random.chance(0.5)) {
        await this.#persistently(() => queue.cancel(id))
        this.#changed.set(id, 'cancelled')
      } else {
        let tries = 0
        const isTaken = await this.#persistently(() => queue.signal(id, 'paid', ++tries && id))
        demand('JOB-12', isTaken || tries > 1, () => `the signal for ${id} was refused`)
        this.#changed.set(id, 'signalled')
      }
      if (random.chance(0.3)) await this.#persistently(() => outbox.relay(queue))
      await this.world.clock.sleep(roundMs)
    }
    await this.#persistently(() => outbox.relay(queue))
  }

  async #checkIds(queue: Queue): Promise<void> {
    const { clock } = this.world
    await clock.sleep(takeOverMs)
    const stored = (await this.#persistently(() => listAll(queue))).map(({ id }) => id)
    for (const [id, answers] of this.#answers) {
      const count = stored.filter(each => each === id).length
      const isRight = answers.length === 0 ? count <= 1 : count === 1
      demand(
        'JOB-10',
        isRight,
        () => `${count} jobs have the id ${id}, after ${answers.length} adds`,
      )
      const added = answers.filter(isDuplicate => !isDuplicate).length
      demand('JOB-10', added <= 1, () => `${added} callers were told that they have added ${id}`)
    }
    const startMs = clock.monotonicMs()
    const ids = [...this.#answers.keys()]
    await Promise.allSettled(ids.map(jobId => queue.add('job', 1, { jobId, group: 'last' })))
    const waitedMs = clock.monotonicMs() - startMs
    demand('JOB-10', waitedMs < takeOverMs, () => `a dead client has held an id for ${waitedMs} ms`)
  }

  async #checkSchedulers(queue: Queue): Promise<void> {
    const listed = (await queue.getJobSchedulers({ limit: 1_000 })).map(({ id }) => id)
    for (const id of new Set([...this.#schedulers, ...listed])) {
      const count = listed.filter(each => each === id).length
      demand('JOB-11', count === 1, () => `${count} schedulers have the id ${id}`)
    }
  }

  async #checkEarlyJobs(queue: Queue): Promise<void> {
    queue.worker((_, { step }) => step.waitForEvent('paid', { timeout: 1 }), { concurrency: 20 })
    for (const [id, change] of this.#changed) {
      const end = await queue.waitUntilFinished(id).catch((error: KafkaError) => error.code)
      const expected = change === 'cancelled' ? 'ERR_JOB_CANCELLED' : id
      demand('JOB-12', end === expected, () => `job ${id} was ${change}, but has ended with ${end}`)
    }
  }

  /** Each way to add a job has a client of its own, since one response tells it the new count. */
  async #checkStaleClient(): Promise<void> {
    const { world } = this
    const partitions = 2 + this.#random.below(4)
    const opts = { group: this.#groupOutside(0, partitions) }
    const open = async () => {
      const kafka = world.client()
      return { kafka, queue: await kafka.queue('late', { groups: { concurrency: 1 } }) }
    }
    const [flows, schedulers, transactions] = [await open(), await open(), await open()]
    const fresh = await world.client().queue('late', { partitions })
    await world.clock.sleep(1_000)
    await Promise.all([
      fresh.add('job', 1, opts),
      flows.kafka.addFlow([{ ref: 'job', queue: flows.queue, data: 1, opts }]),
      schedulers.queue.upsertJobScheduler('s', { every: 500, overlap: 'skip' }, { opts }),
      transactions.kafka
        .producer({ transactionalId: 't' })
        .transaction(transaction => transactions.queue.add('job', 1, { ...opts, transaction })),
    ])
    let running = 0
    fresh.worker(() => new Promise(() => running++), { concurrency: 4 })
    await world.until(async () => {
      const { waiting, active } = await fresh.getJobCounts()
      return waiting + active >= 4 && running > 0
    })
    await world.clock.sleep(1_000)
    demand('JOB-13', running === 1, () => `a group with a concurrency of 1 runs ${running} jobs`)
  }

  /** Faults rarely stop a client between its check of an id and its add, and for long enough. */
  async #checkSlowClient(): Promise<void> {
    const { world } = this
    const partitions = 2 + this.#random.below(4)
    const open = () => world.client().queue('slow', { partitions })
    const [slow, fast] = [await open(), await open()]
    const group = this.#random.pick(groups)
    const other = this.#groupOutside(partitionOfKey(group, partitions), partitions)
    const resume = stallAdds(slow)
    const first = slow.add('job', 1, { jobId: 'id', group })
    first.catch(() => {})
    await world.clock.sleep(1_000)
    const second = fast.add('job', 1, { jobId: 'id', group: other })
    const inTime = await Promise.race([second, world.clock.sleep(takeOverMs)])
    resume()
    const answers = await Promise.all([first, second])
    demand('JOB-10', inTime !== undefined, () => `a slow client held an id for ${takeOverMs} ms`)
    const { length } = await listAll(fast)
    demand('JOB-10', length === 1, () => `${length} jobs have an id that was taken over`)
    const added = answers.filter(({ duplicate }) => !duplicate).length
    demand('JOB-10', added === 1, () => `${added} callers were told that they have added one id`)
  }

  #groupOutside(partition: number, count: number): string {
    return this.#random.pick(groups.filter(group => partitionOfKey(group, count) !== partition))
  }

  /** Repeats a call that failed because the cluster was unavailable. */
  async #persistently<T>(call: () => Promise<T>, clock = this.world.clock): Promise<T> {
    for (;;) {
      try {
        this.calls += 1
        return await call()
      } catch (error) {
        if (!(KafkaError.is(error) && (error.retriable || error.code.endsWith('_TIMEOUT'))))
          throw error
        await clock.sleep(500)
      }
    }
  }
}
