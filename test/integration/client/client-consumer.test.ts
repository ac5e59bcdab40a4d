// Tests the client's consumer against real brokers while members join, leave and crash, and brokers
// crash and restart. Every record must be consumed, in order.

import { type Consumer, Kafka, type Message, string } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const text = { key: string(), value: string() }

let cluster: Cluster
let kafka: Kafka

beforeAll(async () => {
  cluster = await testCluster()
  kafka = new Kafka({ clientId: 'test', brokers: cluster.bootstrapServers })
})

afterAll(() => cluster.close())

async function newTopic(topic: string, numPartitions: number): Promise<string> {
  await using admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic, numPartitions }] })
  return topic
}

/**
 * Produces numbered records, spread over the partitions by key. The numbers ascend within each
 * partition.
 */
async function produce(topic: string, from: number, count: number): Promise<void> {
  await using producer = kafka.producer()
  const messages = Array.from({ length: count }, (_, i) => {
    return { key: `k${(from + i) % 17}`, value: `${from + i}` }
  })
  await producer.send({ topic, messages })
}

type TextConsumer = Consumer<string, string>

/**
 * Tracks how often the members of a group consumed each value, and whether each member consumed
 * each partition in order.
 */
class Seen {
  readonly counts = new Map<string, number>()
  readonly #lastOffsets = new Map<string, number>()
  disorder: string | undefined

  add({ partition, offset, value }: Message<string, string>, member: string): void {
    this.counts.set(value ?? '', (this.counts.get(value ?? '') ?? 0) + 1)
    const key = `${member} ${partition}`
    const last = this.#lastOffsets.get(key) ?? -1
    if (offset <= last) this.disorder = `${key}: ${offset} after ${last}`
    this.#lastOffsets.set(key, offset)
  }

  /**
   * Clears a member's last offsets, because after a rebalance it may resume at an earlier offset.
   */
  forget(member: string): void {
    for (const key of this.#lastOffsets.keys()) {
      if (key.startsWith(`${member} `)) this.#lastOffsets.delete(key)
    }
  }

  async all(count: number): Promise<void> {
    await eventually(async () => (this.counts.size >= count ? true : undefined), `${count} values`)
  }
}

function member(topic: string, groupId: string, name: string, seen: Seen, more = {}): TextConsumer {
  const consumer = kafka.consumer({
    groupId,
    topics: [topic],
    fromBeginning: true,
    sessionTimeoutMs: 6_000,
    heartbeatIntervalMs: 300,
    autoCommitIntervalMs: 200,
    ...text,
    ...more,
  })
  consumer.on('rebalance', () => seen.forget(name))
  consumer
    .run({ eachMessage: message => seen.add(message, name), concurrency: 2 })
    .catch((error: unknown) => {
      seen.disorder = `${name} failed: ${String(error)}`
    })
  return consumer
}

/**
 * Waits until every partition has exactly one owner, and returns the number of partitions per
 * member.
 */
async function settled(members: readonly TextConsumer[], partitions: number): Promise<number[]> {
  return eventually(async () => {
    if (members.some(each => each.health().state !== 'running')) return undefined
    const owned = members.map(each => each.assignment().map(({ partition }) => partition))
    const all = owned.flat().sort((a, b) => a - b)
    const isWhole = all.length === partitions && all.every((p, index) => p === index)
    return isWhole ? owned.map(({ length }) => length) : undefined
  }, 'every partition has one owner')
}

test.each([['cooperative-sticky'], ['range']] as const)(
  '%s: members join and leave, and every record is consumed in order',
  async assignor => {
    const topic = await newTopic(`churn-${assignor}`, 6)
    const groupId = `churn-${assignor}`
    const seen = new Seen()
    const more = { assignors: [assignor] }
    await produce(topic, 0, 300)
    await using a = member(topic, groupId, 'a', seen, more)
    await a.joined()
    expect(await settled([a], 6)).toEqual([6])
    await using b = member(topic, groupId, 'b', seen, more)
    await using c = member(topic, groupId, 'c', seen, more)
    expect(await settled([a, b, c], 6)).toEqual([2, 2, 2])
    await produce(topic, 300, 300)
    await b.close()
    expect(await settled([a, c], 6)).toEqual([3, 3])
    await produce(topic, 600, 300)
    await seen.all(900)
    expect(seen.disorder).toBeUndefined()
    // No record was consumed twice, because each member committed its offsets before its partitions
    // were revoked.
    expect([...seen.counts.values()].filter(count => count > 1)).toEqual([])
  },
)

test('reassigns the partitions of a crashed member, and loses no record in a broker crash', async () => {
  const topic = await newTopic('deaths', 4)
  const seen = new Seen()
  await produce(topic, 0, 100)
  await using a = member(topic, 'deaths', 'a', seen)
  await a.joined()
  const death = new AbortController()
  const { signal } = death
  const mortal = new Kafka({ brokers: cluster.bootstrapServers, signal })
  const dead = mortal.consumer({ groupId: 'deaths', topics: [topic], sessionTimeoutMs: 6_000 })
  await dead.joined()
  await settled([a, dead as unknown as TextConsumer], 4)
  death.abort()
  expect(await settled([a], 4)).toEqual([4])
  await cluster.kill(2)
  await produce(topic, 100, 100)
  await seen.all(200)
  await cluster.restart(2)
  await cluster.ready()
  await produce(topic, 200, 100)
  await seen.all(300)
  expect(seen.disorder).toBeUndefined()
})
