// Work that is left alone for weeks, with default settings: a workflow that waits, flows with large
// results, a dead letter, a subscriber that is away, and a scheduler without workers. The clocks of
// all machines jump by days while brokers crash. Then the service returns, and nothing may be lost
// or repeated (invariants JOB-60 to JOB-64 and SUB-7).

import { type Random, seededRandom } from '@klamm/base'
import { type FlowJob, type Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { defineTopic } from '@klamm/client/queue'
import { SimWorld } from '@klamm/sim'
import { z } from 'zod'
import { subscriptionLimits } from '../../../packages/broker/src/jobs/rules/subscribing.ts'
import { Site } from '../definitions/site.ts'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'

export const dayMs = 86_400_000
export const defaultFaultsMs = 60_000
/** A broker follows a jump of its clock within this time, and checks its topics' retention. */
const roundMs = 20_000
const limit = { max: 2, windowMs: 2_000 }

/** One subject of a run. It has been set up, and its methods are called in this order. */
interface Part {
  /** After each jump of the clocks. */
  whileAway?(): Promise<void>
  finish(): Promise<void>
}

export async function simulateKeeping(
  seed: number,
  durationMs: number = defaultFaultsMs,
): Promise<RunResult & { days: number }> {
  const limits = { ...subscriptionLimits }
  subscriptionLimits.readAhead = { ...limits.readAhead, jobs: 3 }
  const config = { 'log.retention.check.interval.ms': '3000' }
  const site = new Site(new SimWorld({ seed }), seed % 2 === 0 ? [1] : [1, 2, 3], config)
  const run = new Run(site, seededRandom(`keeping ${seed}`))
  const failure = await site
    .run(() => run.go(durationMs))
    .then(
      () => undefined,
      (error: Error) => error,
    )
  Object.assign(subscriptionLimits, limits)
  return { failure, traceHash: site.world.trace.hash, trace: [], days: run.days }
}

class Run {
  days = 0
  readonly #site: Site
  readonly #random: Random

  constructor(site: Site, random: Random) {
    this.#site = site
    this.#random = random
  }

  async go(durationMs: number): Promise<void> {
    const [site, random] = [this.#site, this.#random]
    const { kafka } = await site.start()
    site.setDays(0)
    const parts = [
      await this.#workflow(kafka),
      await this.#flow(kafka),
      await this.#deadLetter(kafka),
      await this.#subscription(kafka),
      await this.#scheduler(kafka),
    ]
    for (let ms = 0; ms < durationMs; ms += roundMs) {
      this.days += 6 + random.below(10)
      site.setDays(this.days)
      if (random.chance(0.7)) {
        const id = random.pick(site.cluster.brokerIds)
        await site.sleep(random.below(8_000))
        site.cluster.node(id).crash()
        await site.sleep(random.below(5_000))
        site.cluster.start(id)
      }
      await site.sleep(roundMs)
      for (const part of parts) await part.whileAway?.()
    }
    for (const part of parts) await part.finish()
    await this.#rateLimit(kafka)
  }

  #open<Data, Result>(kafka: Kafka, name: string): Promise<Queue<Data, Result>> {
    return kafka.queue<Data, Result>(name, { partitions: 1 + this.#random.below(2) })
  }

  /** Gives the queues a minute. */
  async #until(invariant: string, holds: () => boolean | Promise<boolean>, what: () => string) {
    for (let second = 0; !(await holds()); second++) {
      demand(invariant, second < 60, what)
      await this.#site.sleep(1_000)
    }
  }

  async #workflow(kafka: Kafka): Promise<Part> {
    const queue = await this.#open(kafka, 'orders')
    const opts = { jobId: 'order', ...(this.#random.chance(0.3) && { dedupFor: 60_000 }) }
    let charges = 0
    queue.worker(async (_job, { step }) => {
      await step.run('charge', () => ++charges)
      await step.waitForEvent('shipped')
    })
    await queue.add('order', null, opts)
    await this.#site.sleep(2_000)
    return {
      async whileAway() {
        const group = `tenant-${charges}`
        const { duplicate } = await queue.add('order', null, { ...opts, group })
        demand('JOB-60', duplicate, () => 'a workflow that waits has lost its id')
      },
      async finish() {
        await queue.signal('order', 'shipped')
        await queue.waitUntilFinished('order')
        demand('JOB-60', charges === 1, () => `an order was charged ${charges} times`)
      },
    }
  }

  /** One result for many dependents, or in every fourth run also many results for each. */
  async #flow(kafka: Kafka): Promise<Part> {
    const random = this.#random
    const [parts, sums] = [
      await this.#open<number, string>(kafka, 'parts'),
      await this.#open<null, void>(kafka, 'sums'),
    ]
    const isWide = random.chance(0.25)
    const sizes = Array.from({ length: isWide ? 16 : 3 }, () =>
      isWide ? 900_000 : random.pick([10, 20_000, 200_000]),
    ).concat(isWide ? [] : 200_000)
    const refs = sizes.map((_, i) => `part-${i}`)
    const readers = Array.from({ length: isWide ? 1 : 7 }, (_, i) => `sum-${i}`)
    const jobs: FlowJob[] = [
      ...refs.map((ref, i) => ({ ref, queue: parts, data: sizes[i] })),
      ...readers.map(ref => {
        const opts = random.chance(0.5) ? { jobId: ref } : {}
        return { ref, queue: sums, dependsOn: refs, opts }
      }),
    ]
    const flow = await kafka.addFlow(jobs)
    parts.worker(({ data }) => 'x'.repeat(data), { concurrency: 4 })
    await Promise.all(refs.map(ref => flow.jobs[ref]?.waitUntilFinished()))
    return {
      finish: async () => {
        const seen = new Map<string, string>()
        sums.worker(async job => {
          const all = await job.dependencies().catch((error: Error) => error)
          const lengths = (): unknown[] =>
            refs.map(ref => Object(Reflect.get(all, ref)).result?.length)
          seen.set(job.id, all instanceof Error ? all.message : lengths().join())
        })
        await this.#until(
          'LIV',
          () => seen.size === readers.length,
          () => 'a flow is stuck',
        )
        for (const [id, got] of seen)
          demand('JOB-61', got === sizes.join(), () => `${id} has got ${got}, not ${sizes}`)
        const isFreed = async () => (await parts.getSummary()).keptResultBytes === undefined
        await this.#until('JOB-61', isFreed, () => 'results outlast their dependents')
      },
    }
  }

  async #deadLetter(kafka: Kafka): Promise<Part> {
    const queue = await this.#open(kafka, 'refunds')
    const worker = queue.worker(() => Promise.reject(new UnrecoverableError('the bank is away')))
    const job = await queue.add('refund', null)
    await job.waitUntilFinished().catch(() => {})
    await worker.close()
    return {
      finish: async () => {
        const state = (await queue.getJob(job.id))?.state
        demand(
          'JOB-62',
          state === 'dead',
          () => `after ${this.days} days, a dead letter is ${state}`,
        )
      },
    }
  }

  async #subscription(client: Kafka): Promise<Part> {
    const [random, site] = [this.#random, this.#site]
    const events = { placed: z.number() }
    const orders = defineTopic('events', { client, events, partitions: 1 + random.below(3) })
    const seen = new Set<number>()
    const subscribe = () =>
      orders.subscribe('billing', { placed: ({ data }) => void seen.add(data) })
    let count = 0
    const publish = () =>
      orders.publishBulk(
        Array.from({ length: 10 }, () => ({
          name: 'placed' as const,
          data: count++,
          key: `${count}`,
        })),
      )
    await (await subscribe()).close()
    for (let i = 0; i < 4; i++) await publish()
    const isNamed = (): boolean => site.notices.some(text => text.includes('events:billing'))
    return {
      whileAway: async () => void (await publish()),
      finish: async () => {
        const { missed } = await orders.subscription('billing').describe()
        demand(
          'SUB-7',
          missed === 0,
          () => `a subscriber that was away has missed ${missed} events`,
        )
        if (this.days > 7) await this.#until('SUB-7', isNamed, () => 'health does not name it')
        await subscribe()
        await this.#until(
          'SUB-7',
          () => seen.size === count,
          () => `${seen.size} of ${count} events ran`,
        )
        await this.#until(
          'SUB-7',
          () => !isNamed(),
          () => 'health still names the subscription',
        )
        const offsets = await client.admin().fetchTopicOffsets('events')
        const deleted = offsets.reduce((sum, { low }) => sum + low, 0)
        demand(
          'SUB-7',
          this.days <= 7 || deleted >= 40,
          () => 'expired events stay after their use',
        )
      },
    }
  }

  async #scheduler(kafka: Kafka): Promise<Part> {
    const queue = await this.#open(kafka, 'reports')
    const missed = this.#random.pick(['once', 'skip'] as const)
    await queue.upsertJobScheduler('report', { every: 5_000, missed }, { name: 'report' })
    return {
      async finish() {
        const { waiting } = await queue.getJobCounts()
        demand('JOB-63', waiting === 1, () => `${waiting} runs wait with missed: '${missed}'`)
        await queue.removeJobScheduler('report')
      },
    }
  }

  /** An operator adds partitions to a queue whose rate limit cannot be divided among them. */
  async #rateLimit(kafka: Kafka): Promise<void> {
    const count = 3 + this.#random.below(3)
    await (
      await kafka.queue('calls', { limiter: { max: limit.max, duration: limit.windowMs } })
    ).close()
    await kafka.admin().createPartitions({ topicPartitions: [{ topic: 'calls', count }] })
    await this.#site.sleep(1_000)
    const queue = await kafka.queue('calls')
    const jobs = await queue.addBulk(
      Array.from({ length: 8 }, (_, i) => ({ name: 'call', data: i, opts: { group: `${i}` } })),
    )
    queue.worker(() => {}, { concurrency: 8 })
    await Promise.all(jobs.map(job => job.waitUntilFinished()))
    const described = await Promise.all(jobs.map(({ id }) => queue.getJob(id)))
    const starts = described.map(job => job?.startedAt ?? 0).sort((a, b) => a - b)
    for (const [i, ms] of starts.entries()) {
      const isApart = ms - (starts[i - limit.max] ?? 0) >= limit.windowMs
      demand('JOB-64', isApart, () => `over ${limit.max} jobs started in one window: ${starts}`)
    }
  }
}
