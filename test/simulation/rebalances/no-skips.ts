// GRP-16: generates programs with default options, in every way to consume, and gives them stops,
// crashes, outages, new topics, and absences of up to 40 days. Each message that is sent after the
// first start must be finished, unless it is deleted while the group has yet to reach it.

import { type Random, seededRandom } from '@klamm/base'
import type { Admin, Consumer, Kafka, Message, ShareConsumer } from '@klamm/client'
import { Kafka as KafkaJs, logLevel } from '@klamm/client/kafkajs'
import { SimWorld } from '@klamm/sim'
import { type Simulation, simulate } from 'klamm/simulation'
import { method } from '../mutations/patching.ts'
import { demand } from '../violation.ts'

interface Site {
  readonly kafka: Kafka
  readonly options: { readonly groupId: string; readonly topics: (string | RegExp)[] }
  /** The program's own signal, which it passes to `run` or its iterator. */
  readonly signal: AbortSignal
  /** Finishes the message unless `isCancelled` becomes true meanwhile. Rejects in an outage. */
  work(message: Pick<Message, 'value'>, isCancelled: () => boolean): Promise<boolean>
}

interface Running {
  readonly joined: Promise<unknown>
  readonly ended: Promise<unknown>
  stop(): Promise<unknown>
}

function consuming(
  { kafka, options }: Site,
  consume: (consumer: Consumer) => Promise<void>,
  own: object = {},
): Running {
  const consumer = kafka.consumer({ ...options, ...own })
  return { ended: consume(consumer), joined: consumer.joined(), stop: () => consumer.close() }
}

async function workOn(
  site: Site,
  messages: Iterable<Pick<Message, 'value'>>,
  signal: AbortSignal,
): Promise<void> {
  for (const each of messages) if (!(await site.work(each, () => signal.aborted))) return
}

/** A loop has no retries, so its program starts it again after an error. */
async function looping(site: Site, loop: () => Promise<void>): Promise<void> {
  for (let isDone = false; !isDone && !site.signal.aborted;) {
    isDone = await loop().then(
      () => true,
      error => !(error instanceof DatabaseAway),
    )
  }
}

async function kafkaJs(site: Site, isBatch: boolean): Promise<() => Promise<void>> {
  const kafka = new KafkaJs({ brokers: ['broker-1:9092'], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'g' })
  await consumer.subscribe({ topics: [/^(t|later)$/] })
  await consumer.run(
    isBatch
      ? {
          async eachBatch({ batch, isRunning }) {
            for (const each of batch.messages)
              if (!(await site.work(each, () => !isRunning()))) return
          },
        }
      : { eachMessage: async ({ message }) => void (await site.work(message, () => false)) },
  )
  return () => consumer.disconnect()
}

function kafkaJsWay(isBatch: boolean): (site: Site) => Running {
  return site => {
    const joined = kafkaJs(site, isBatch)
    return { joined, ended: joined, stop: async () => (await joined)() }
  }
}

function sharing(site: Site, consume: (consumer: ShareConsumer) => Promise<void>): Running {
  const consumer = site.kafka.shareConsumer({ groupId: 'shared', topics: ['t', 'later'] })
  return { ended: consume(consumer), joined: consumer.joined(), stop: () => consumer.close() }
}

export const ways = {
  eachMessage: site =>
    consuming(site, consumer =>
      consumer.run({
        signal: site.signal,
        eachMessage: (message, { signal }) => workOn(site, [message], signal),
      }),
    ),
  eachBatch: site =>
    consuming(site, consumer =>
      consumer.run({
        signal: site.signal,
        eachBatch: (batch, { signal }) => workOn(site, batch, signal),
      }),
    ),
  messagesWithRunSignal: site =>
    consuming(site, consumer => {
      const { signal } = site
      return consumer.run({ signal, eachMessage: message => workOn(site, [message], signal) })
    }),
  batchesWithRunSignal: site =>
    consuming(site, consumer => {
      const { signal } = site
      return consumer.run({ signal, eachBatch: batch => workOn(site, batch, signal) })
    }),
  shareConsumer: site =>
    sharing(site, consumer => {
      const { signal } = site
      return consumer.run({ signal, eachMessage: message => workOn(site, [message], signal) })
    }),
  shareLoop: site =>
    sharing(site, async consumer => {
      const { signal } = site
      for await (const each of consumer.messages({ signal })) {
        await workOn(site, [each], signal).catch(() => void each.release().catch(() => {}))
      }
    }),
  manualCommits: site =>
    consuming(
      site,
      consumer =>
        consumer.run({
          signal: site.signal,
          async eachMessage(message, { signal }) {
            if (!(await site.work(message, () => signal.aborted))) return
            const { topic, partition, offset } = message
            await consumer.commit([{ topic, partition, offset: offset + 1 }])
          },
        }),
      { autoCommit: false },
    ),
  messages: site =>
    consuming(site, consumer =>
      looping(site, async () => {
        const { signal } = site
        for await (const each of consumer.messages({ signal })) await workOn(site, [each], signal)
      }),
    ),
  batches: site =>
    consuming(site, consumer =>
      looping(site, async () => {
        const { signal } = site
        for await (const batch of consumer.batches({ signal })) await workOn(site, batch, signal)
      }),
    ),
  pipeline(site) {
    const pipeline = site.kafka.pipeline({ consumer: site.options })
    const ended = pipeline.run({
      signal: site.signal,
      eachBatch: (batch, { signal }) => workOn(site, batch, signal),
    })
    return { ended, joined: pipeline.consumer.joined(), stop: () => pipeline.close() }
  },
  kafkaJsMessages: kafkaJsWay(false),
  kafkaJsBatches: kafkaJsWay(true),
} satisfies Record<string, (site: Site) => Running>

export type Way = keyof typeof ways

class DatabaseAway extends Error {}

const config = {
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
  'log.retention.check.interval.ms': 10_000,
  'offsets.retention.check.interval.ms': 10_000,
}

/** Lets days pass on the wall clocks alone, by which messages and offsets expire. */
class Calendar implements Disposable {
  #world: SimWorld | undefined
  #offsetMs = 0
  readonly [Symbol.dispose] = method(SimWorld.prototype, 'node', original => {
    const calendar = this
    return function (name) {
      if (calendar.#world !== this) [calendar.#world, calendar.#offsetMs] = [this, 0]
      const node = original.call(this, name)
      if (calendar.#offsetMs > 0) node.setWallOffset(calendar.#offsetMs)
      return node
    }
  })

  pass(days: number): void {
    this.#offsetMs += days * 86_400_000
    for (const node of this.#world!.nodes) node.setWallOffset(this.#offsetMs)
  }
}

/** What was sent to a partition, and whether each message is still owed to the group. */
class Ledger {
  readonly counts = new Map([['t', 2]])
  readonly owed = new Set<string>()
  readonly #sent = new Map<string, string[]>()
  #recreations = 0
  readonly #kafka: Kafka
  readonly #admin: Admin

  constructor(kafka: Kafka) {
    this.#kafka = kafka
    this.#admin = kafka.admin()
  }

  async send(count: number): Promise<void> {
    await using producer = this.#kafka.producer()
    for (const [topic, partitions] of this.counts) {
      const messages = Array.from({ length: partitions * count }, (_, n) => {
        const [partition, key] = [n % partitions, `${topic}-${n % partitions}`]
        const sent = this.#sent.get(key) ?? []
        const value = `${key} at ${sent.length}, after ${this.#recreations} re-creations`
        this.#sent.set(key, [...sent, value])
        this.owed.add(value)
        return { partition, value }
      })
      await producer.send({ topic, messages })
    }
  }

  /** Deletes all but the last two messages of `t-0`, as retention would. */
  async expire(): Promise<void> {
    const deleted = this.#sent.get('t-0')!.slice(0, -2)
    const partitions = [{ partition: 0, offset: deleted.length }]
    await this.#admin.deleteTopicRecords({ topic: 't', partitions })
    for (const value of deleted) this.owed.delete(value)
  }

  /** Runs `work`, which may delete messages. Those that the group has passed stay owed. */
  async deleting(work: () => Promise<void>): Promise<void> {
    const passed = new Map<string, number>()
    for (const { topic, partitions } of await this.#admin.fetchOffsets({ groupId: 'g' })) {
      for (const { partition, offset } of partitions) passed.set(`${topic}-${partition}`, offset)
    }
    const sent = new Map(this.#sent)
    await work()
    for (const topic of this.counts.keys()) {
      for (const { partition, low } of await this.#admin.fetchTopicOffsets(topic)) {
        const key = `${topic}-${partition}`
        const end = this.#sent.has(key) ? low : undefined
        const deleted = sent.get(key)?.slice(Math.max(0, passed.get(key) ?? 0), end) ?? []
        for (const value of deleted) this.owed.delete(value)
      }
    }
  }

  async recreate(): Promise<void> {
    await this.#admin.deleteTopics({ topics: [...this.counts.keys()] })
    const topics = [...this.counts].map(([topic, numPartitions]) => ({ topic, numPartitions }))
    await this.#admin.createTopics({ topics })
    this.#sent.clear()
    this.#recreations += 1
  }

  async grow(random: Random): Promise<void> {
    const topic = random.pick(['t', 'later'])
    const count = (this.counts.get(topic) ?? 0) + 1
    if (count === 1) await this.#admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
    else await this.#admin.createPartitions({ topicPartitions: [{ topic, count }] })
    this.counts.set(topic, count)
  }
}

/** What happens while no member runs. The default retention is seven days. */
async function absence(
  ledger: Ledger,
  random: Random,
  pass: (days: number) => Promise<void>,
): Promise<void> {
  if (random.chance(0.25)) await ledger.deleting(() => ledger.recreate())
  if (random.chance(0.7)) await ledger.grow(random)
  await ledger.send(3)
  if (random.chance(0.4)) await ledger.expire()
  const days = random.pick([0, 0, 0, 3, 8, 40])
  await ledger.deleting(() => pass(days))
  if (days > 0) await ledger.send(2)
}

async function play(
  world: Simulation,
  calendar: Calendar,
  way: Way,
  seed: number,
  problems: string[],
): Promise<Ledger> {
  const [random, { clock }] = [seededRandom(`${way} ${seed}`), world]
  const ledger = new Ledger(world.client())
  await world
    .client()
    .admin()
    .createTopics({ topics: [{ topic: 't', numPartitions: 2 }] })
  await ledger.send(1)
  const old = new Set(ledger.owed)
  ledger.owed.clear()
  const topics = random.pick([['t', 'later'], [/^(t|later)$/]])
  const options = { groupId: 'g', topics, groupProtocol: seed % 2 ? 'classic' : 'consumer' }
  let awayUntilMs = 0
  const start = (): Running & Record<'abort' | 'kill', AbortController> => {
    const [abort, kill] = [new AbortController(), new AbortController()]
    const work: Site['work'] = async ({ value }, isCancelled) => {
      if (old.has(`${value}`) && way !== 'pipeline')
        problems.push(`${value} was sent before the first start`)
      await clock.sleep(300)
      if (kill.signal.aborted) await new Promise(() => {})
      if (clock.monotonicMs() < awayUntilMs) throw new DatabaseAway('connection refused')
      if (isCancelled()) return false
      ledger.owed.delete(`${value}`)
      return true
    }
    const kafka = world.client({ signal: kill.signal })
    const running = ways[way]({ kafka, options, signal: abort.signal, work })
    running.ended.catch(error => kill.signal.aborted || problems.push(`it ended: ${error}`))
    return { ...running, abort, kill }
  }
  for (let round = 0; round < 3; round++) {
    const member = start()
    await member.joined
    await ledger.send(4)
    const event = random.pick(['none', 'none', 'peer', 'outage'])
    if (event === 'outage') awayUntilMs = clock.monotonicMs() + 60_000
    const peer = event === 'peer' ? start() : undefined
    await Promise.all([peer?.joined, clock.sleep(event === 'outage' ? 61_000 : 0)])
    await clock.sleep(random.below(1_500))
    const ending = way.startsWith('kafkaJs')
      ? 'stop'
      : random.pick(['stop', 'abort', 'kill'] as const)
    if (ending !== 'stop') member[ending].abort()
    if (ending === 'abort') await member.ended
    await Promise.all([ending === 'kill' || member.stop(), peer?.stop()])
    await absence(ledger, random, days => {
      calendar.pass(days)
      return clock.sleep(days === 0 ? random.pick([0, 120_000]) : 90_000)
    })
  }
  const last = start()
  await last.joined
  for (let n = 0; n < 120 && ledger.owed.size > 0; n++) await clock.sleep(1_000)
  await last.stop()
  return ledger
}

/** Even seeds use KIP-848, except with KafkaJS. */
export async function runNoSkips(way: Way, seed: number): Promise<void> {
  const problems: string[] = []
  let owed: string[] = []
  using calendar = new Calendar()
  await simulate({ seed, aim: false, brokers: 1, faults: [], config, limit: '1h' }, async world => {
    owed = [...(await play(world, calendar, way, seed, problems)).owed]
  })
  demand('GRP-16', owed.length === 0, () => `the group moved past ${owed[0]}, which is unfinished`)
  demand('GRP-16', problems.length === 0, () => `${problems[0]}`)
}
