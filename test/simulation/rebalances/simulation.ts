// Runs the guide's programs while members join, leave, freeze and crash.

import { type Kafka, KafkaError } from '@klamm/client'
import { simulate } from 'klamm/simulation'
import { demand } from '../violation.ts'
import { checkCounts, watched } from './checks.ts'
import { Database, type PatternName, patterns } from './patterns.ts'

const topics = ['left', 'right']
const config = {
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
  'group.consumer.min.session.timeout.ms': 6_000,
  'group.consumer.session.timeout.ms': 6_000,
  'group.consumer.min.heartbeat.interval.ms': 1_000,
  'group.consumer.heartbeat.interval.ms': 1_000,
}

class DatabaseAway extends Error {}

const outagesMs = [10, 60_000, 100, 5_000, 1_000, 20_000, 300]

/** Four outages of the database, some seconds apart. The members join and leave meanwhile. */
function outagesOf(seed: number): (ms: number) => boolean {
  let endMs = 0
  const outages = [0, 1, 2, 3].map(n => {
    const startMs = endMs + 1_000 + (((seed + n) * 2_711) % 7_000)
    endMs = startMs + outagesMs[(seed + n) % outagesMs.length]!
    return { startMs, endMs }
  })
  return ms => outages.some(each => each.startMs <= ms && ms < each.endMs)
}

/** Even seeds use KIP-848. Seeds 3 and 4 of every four have faults. */
export async function runPattern(
  name: PatternName,
  seed: number,
  hasOutages = false,
): Promise<void> {
  const groupProtocol = seed % 2 === 0 ? 'consumer' : 'classic'
  const hasFaults = (seed - 1) % 4 >= 2
  const faults = hasFaults ? (['killProcess', 'freeze', 'isolate'] as const) : []
  const timing = seed % 2 === 1 && { sessionTimeoutMs: 6_000, heartbeatIntervalMs: 1_000 }
  const common = { groupId: 'g', topics, fromBeginning: true, groupProtocol, ...timing } as const
  const endings: string[] = []
  const [db, sent, problems] = [new Database(), [] as string[], [] as string[]]
  await simulate({ seed, aim: false, brokers: 1, faults, config, limit: '30m' }, async world => {
    const kafka = world.client({ requestTimeoutMs: 300_000 })
    const created = topics.map(topic => ({ topic, numPartitions: 3 }))
    await kafka.admin().createTopics({ topics: created, ifNotExists: true })
    let starts = seed
    const [isAway, startMs] = [outagesOf(seed), world.clock.monotonicMs()]
    const checkDatabase = (): void => {
      if (hasOutages && isAway(world.clock.monotonicMs() - startMs))
        throw new DatabaseAway('connection refused')
    }
    for (const member of ['a', 'b', 'c']) {
      world.program(member, async ({ client, clock }) => {
        for (;;) {
          const stop = new AbortController()
          // One member lives through all outages.
          const lifeMs =
            hasOutages && member === 'a' ? 150_000 : 4_000 + ((starts++ * 7_919) % 16_000)
          clock.setTimer(lifeMs, () => stop.abort())
          const running = patterns[name].run({
            db,
            groupProtocol,
            signal: stop.signal,
            roundTrip: () => clock.sleep(200).then(checkDatabase),
            consumer(own) {
              const hooks = watched(own, problems)
              return client().consumer({ ...common, ...own, ...hooks })
            },
          })
          await running.catch((error: unknown) => {
            // A flush can outlast the time of a stop.
            if (hasOutages && stop.signal.aborted && KafkaError.is(error)) return
            if (KafkaError.is(error) && error.cause instanceof DatabaseAway) {
              endings.push(`${error}`)
              return
            }
            // An outage can make a hook or a commit time out.
            const isOutage = KafkaError.is(error) && KafkaError.is(error.cause ?? error)
            if (!hasFaults || !isOutage) problems.push(`${error}`)
          })
          await clock.sleep(1_500)
        }
      })
    }
    const producer = kafka.producer({ deliveryTimeoutMs: 600_000 })
    for (let round = 0; round < 60; round++) {
      const messages = [0, 1, 2, 3, 4, 5].map(n => {
        return { partition: n % 3, key: `${n}`, value: `${round}.${n}` }
      })
      await producer.send({ topic: topics[round % 2]!, messages })
      sent.push(...messages.map(({ value }) => value))
      await world.clock.sleep(500)
    }
    await world.heal()
    for (let n = 0; n < 75 && new Set(db.stored).size < sent.length; n++) {
      await world.clock.sleep(4_000)
    }
  })
  demand('GRP-12', problems.length === 0, () => `${problems[0]}`)
  demand('GRP-15', endings.length === 0, () => `an outage ended a consumer: ${endings[0]}`)
  const mayRepeat = hasFaults || hasOutages
  checkCounts('stored', sent, db.stored, mayRepeat && !patterns[name].isExact)
  checkCounts('delivered', sent, db.delivered, mayRepeat)
}

/** GRP-14: a peer is killed and replaced, so the join waits 45 s. Even seeds use a pipeline. */
export async function runSurvivor(seed: number): Promise<void> {
  const timesMs: number[] = []
  await simulate({ seed, brokers: 1, faults: [], config }, async world => {
    const [kafka, { clock }] = [world.client(), world]
    await kafka.admin().createTopics({ topics: [{ topic: 't', numPartitions: 2 }] })
    const options = { groupId: 'g', topics: ['t'], fromBeginning: true, autoCommit: false }
    const work = (): Promise<void> => {
      timesMs.push(clock.monotonicMs())
      return clock.sleep(500)
    }
    const peer = (client: Kafka) => client.consumer(options).joined()
    if (seed % 2 === 0) void kafka.pipeline({ consumer: options }).run({ eachMessage: work })
    else void kafka.consumer(options).run({ eachMessage: each => work().then(() => each.commit()) })
    const kill = new AbortController()
    await peer(world.client({ signal: kill.signal }))
    await clock.sleep(10_000)
    const messages = Array.from({ length: 400 }, (_, n) => ({ partition: n % 2, value: `${n}` }))
    await kafka.producer().send({ topic: 't', messages })
    kill.abort()
    const killedAtMs = clock.monotonicMs()
    await peer(kafka)
    if (clock.monotonicMs() - killedAtMs < 30_000) throw new Error('the join did not wait')
    await clock.sleep(5_000)
    timesMs.push(killedAtMs, clock.monotonicMs())
  })
  timesMs.sort((a, b) => a - b)
  const pauseMs = Math.max(...timesMs.slice(1).map((atMs, i) => atMs - timesMs[i]!))
  demand('GRP-14', pauseMs < 2_000, () => `a healthy member stopped for ${pauseMs} ms`)
}
