// Publishes events, also in transactions, while brokers and the processes of two subscribed
// services fail. In the end, what their handlers saw is compared with what a consumer reads.
// In every third seed, one service deploys and rolls back builds with other handlers and schemas.

import { type Random, seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { type Kafka, KafkaError } from '@klamm/client'
import { describeSubscription } from '@klamm/client/internal'
import { defineTopic } from '@klamm/client/queue'
import { type Simulation, simulate } from 'klamm/simulation'
import { z } from 'zod'
import { subscriptionLimits } from '../../../packages/broker/src/jobs/rules/subscribing.ts'
import { config } from '../queue/world.ts'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'
import { type Call, checkCalls, checkDeploys, type Published } from './checks.ts'
import { event, type Seen, startSubscriber, topic } from './subscriber.ts'

export const defaultFaultsMs = 15_000
const names = ['placed', 'paid', 'other']
/** The builds of each service. Billing is in a deploy that adds a handler. */
const services = { billing: [['placed', 'paid'], ['placed']], audit: [names] }
const settings = { attempts: 1_000, backoff: { type: 'fixed', delay: 200 } } as const
const drainMs = 300_000
/** Longer than it takes the replaced build to end. */
const buildMs = 8_000

export async function simulateSubscriptions(
  seed: number,
  durationMs: number = defaultFaultsMs,
): Promise<RunResult & Record<'events' | 'calls', number>> {
  const limits = { ...subscriptionLimits }
  if (seed % 2 === 0) {
    subscriptionLimits.readAhead = { ...limits.readAhead, jobs: 3 }
    subscriptionLimits.most = { ...limits.most, jobs: 10 }
  }
  let run: Run | undefined
  const failure = await simulate({ seed, aim: false, config, limit: '1h' }, world => {
    run = new Run(world)
    return run.go(run.deploys ? 2 * durationMs : durationMs)
  }).then(
    () => undefined,
    (error: Error) => (error.cause ?? error) as Error,
  )
  Object.assign(subscriptionLimits, limits)
  const counts = { events: run?.sent.length ?? 0, calls: run?.calls.length ?? 0 }
  return { failure, traceHash: run?.world.traceHash ?? '', trace: [], ...counts }
}

class Run {
  readonly world: Simulation
  /** The name of each event. Its index is the event's value. */
  readonly sent: string[] = []
  readonly calls: Call[] = []
  readonly deploys: boolean
  readonly #random: Random
  readonly #kafka: Kafka
  #tick = 0
  #isOver = false

  constructor(world: Simulation) {
    this.world = world
    this.deploys = world.seed % 3 === 0
    this.#random = seededRandom(`subscriptions ${world.seed}`)
    this.#kafka = world.client()
  }

  async go(durationMs: number): Promise<void> {
    const { clock } = this.world
    const admin = this.#kafka.admin()
    const count = 1 + this.#random.below(4)
    const topics = [{ topic, numPartitions: count }]
    await persistently(clock, () => admin.createTopics({ topics, ifNotExists: true }))
    if (this.deploys) await Promise.all([this.#rollOut('old'), this.#rollOut('changing')])
    for (const [name, builds] of this.deploys ? [] : Object.entries(services))
      for (const events of builds) await this.#deploy(name, events)
    const endMs = clock.monotonicMs() + durationMs
    const repeat = async (work: () => Promise<unknown>): Promise<void> => {
      while (clock.monotonicMs() < endMs) {
        await work().catch(unlessKafkaError)
        await clock.sleep(this.#random.below(500))
      }
    }
    const grow = async (): Promise<void> => {
      await clock.sleep(this.#random.below(durationMs))
      await admin.createPartitions({ topicPartitions: [{ topic, count: count + 1 }] })
    }
    await Promise.all([
      ...[...this.#publishers(), () => this.#checkBound()].map(repeat),
      this.#random.chance(0.3) && grow().catch(unlessKafkaError),
      clock.sleep(durationMs).then(() => this.world.heal()),
    ])
    this.#isOver = true
    const published = await this.#readTopic()
    for (const [name, builds] of Object.entries(this.deploys ? { audit: [names] } : services))
      await this.#check(name, builds, published)
  }

  /** Resolves when the process has subscribed for the first time. */
  #deploy(name: string, events: readonly string[]): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.world.program(`${name}-${events.length}`, async process => {
      const handle = this.#handler(name, process.clock)
      const kafka = process.client()
      const start = () => startSubscriber(kafka, { name, events, settings, handle })
      await persistently(process.clock, start)
      resolve()
    })
    return promise
  }

  /** The old instance handles one event, and rejects odd values. The last build takes all. */
  #rollOut(instance: 'old' | 'changing'): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.world.program(instance, async process => {
      const [client, handle] = [process.client(), this.#handler('audit', process.clock)]
      for (;;) {
        const has = (): boolean =>
          instance === 'changing' && (this.#isOver || this.#random.chance(0.5))
        const isLast = this.#isOver || instance === 'old'
        const schema = z.number().multipleOf(has() ? 1 : 2)
        const handled = names.filter(name => name === 'placed' || has())
        const events: Record<string, z.ZodNumber> = Object.fromEntries(
          handled.map(name => [name, schema]),
        )
        const orders = defineTopic(topic, { client, events, create: false })
        await persistently(process.clock, async () => {
          const worker = await orders.subscribe('audit', handle, { ...settings, concurrency: 8 })
          return worker.on('error', () => {})
        })
        resolve()
        if (isLast) return
        await process.clock.sleep(buildMs)
        await orders.close().catch(unlessKafkaError)
      }
    })
    return promise
  }

  #handler(name: string, clock: Clock): (job: Seen) => Promise<void> {
    return async ({ id, data: value }: Seen): Promise<void> => {
      const call: Call = { name, id, value, start: ++this.#tick }
      this.calls.push(call)
      await clock.sleep(this.#random.pick([0, 5, 100]))
      if (this.#random.chance(0.1)) throw new Error('a passing failure')
      call.success = ++this.#tick
    }
  }

  #publishers(): (() => Promise<unknown>)[] {
    const random = this.#random
    const record = () => ({
      topic,
      messages: Array.from({ length: 1 + random.below(6) }, () => {
        const name = random.pick(names)
        return event(this.sent.push(name) - 1, random.pick([null, ...'abcde']), name)
      }),
    })
    const plain = this.#kafka.producer({ compression: random.pick(['none', 'gzip']) })
    const transactional = this.#kafka.producer({ transactionalId: 'shop' })
    const transact = () =>
      transactional.transaction(async transaction => {
        await transaction.send(record())
        await this.world.clock.sleep(random.below(400))
        await transaction.send(record())
        if (random.chance(0.4)) throw new KafkaError('ERR_ABORTED', 'the order is withdrawn')
      })
    return [() => plain.send(record()), transact]
  }

  async #describe(name: string) {
    await using core = this.#kafka.core()
    return await describeSubscription(core, topic, name)
  }

  async #checkBound(): Promise<void> {
    await using queue = await this.#kafka.queue(`${topic}:audit`, { create: false })
    const { waiting, active, delayed } = await queue.getJobCounts()
    const jobs = waiting + active + delayed
    demand('SUB-4', jobs <= subscriptionLimits.most.jobs, () => `audit holds ${jobs} jobs`)
  }

  async #readTopic(): Promise<Published[]> {
    const { clock } = this.world
    const published: Published[] = []
    const options = { topics: [topic], fromBeginning: true, groupId: 'checker' }
    await using consumer = this.#kafka.consumer({ ...options, isolationLevel: 'read_committed' })
    void consumer.run({
      eachMessage: ({ partition, offset, key, value: text }) => {
        const [value, id] = [Number(`${text}`), `${topic}-${partition}-${offset}`]
        // A late event keeps its order only among those with its name.
        const among = this.deploys ? ` named ${this.sent[value]}` : ''
        const orderKey = key ? `${key} in partition ${partition}${among}` : undefined
        published.push({ id, value, event: this.sent[value] ?? '', orderKey })
      },
    })
    // Longer than a transaction can stay open.
    await clock.sleep(90_000)
    return published
  }

  async #check(name: string, builds: string[][], published: readonly Published[]): Promise<void> {
    const { clock } = this.world
    const endMs = clock.monotonicMs() + drainMs
    for (let lag = 1; lag !== 0; await clock.sleep(3_000)) {
      lag = (await this.#describe(name)).lag
      demand('LIV', clock.monotonicMs() < endMs, () => `${name} keeps a lag of ${lag}`)
    }
    const { partitions, queue: groupId, deadLetters } = await this.#describe(name)
    const { totals } = await (await this.#kafka.queue(groupId, { create: false })).getSummary()
    const calls = this.calls.filter(call => call.name === name)
    if (this.deploys) checkDeploys(published, calls, deadLetters)
    checkCalls(name, builds, published, calls, totals.added)
    const [group] = await this.#kafka.admin().fetchOffsets({ groupId })
    for (const { partition, end } of partitions) {
      const offset = group?.partitions.find(each => each.partition === partition)?.offset
      demand('SUB-4', offset === end, () => `the group ${groupId} is at ${offset}, not ${end}`)
    }
  }
}

function unlessKafkaError(error: unknown): undefined {
  if (!KafkaError.is(error)) throw error
}

async function persistently(clock: Clock, call: () => Promise<object>): Promise<void> {
  while ((await call().catch(unlessKafkaError)) === undefined) await clock.sleep(500)
}
