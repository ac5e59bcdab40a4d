// Consumers without `fromBeginning` read every record written after they joined, also in partitions
// that appear later, and none written before.

import { Kafka as KafkaJs, logLevel } from '@klamm/client/kafkajs'
import { expect, test } from 'vitest'
import { GroupBench, type TextOptions } from './group-bench.ts'

/** Without this option, a client takes five minutes to notice added partitions. */
const attentive = { metadataMaxAgeMs: 1_000 }

test.each<TextOptions>([
  {},
  { groupProtocol: 'consumer' },
  { assignors: ['range'], autoCommit: false },
  { groupId: undefined, partitions: 'all' },
  { partitions: [0, 1].map(partition => ({ topic: 't', partition })) },
])('a partition that is added is read from its beginning: %j', options =>
  GroupBench.run(1, async bench => {
    const consumer = bench.consumer(options, attentive)
    void consumer.run({ eachMessage: ({ value }) => bench.seen.push(value ?? '') })
    await bench.sleep(2_500)
    await bench.grow(2)
    await bench.send(1, 'new')
    expect(await bench.settled()).toEqual(['new'])
  }),
)

test.each([['later'], [/^(t|later)$/]])('a topic created after subscribing to %s is read', topic =>
  GroupBench.run(1, async bench => {
    await bench.consume({ topics: [topic] }, attentive)
    await bench.create(1, 'later')
    await bench.send(0, 'new', 'later')
    expect(await bench.settled()).toEqual(['new'])
  }),
)

test('an existing topic that is added to the subscription is read from its end', () =>
  GroupBench.run(2, async bench => {
    const consumer = await bench.consume({ topics: [/^other/] }, attentive)
    await consumer.subscribe({ topics: [/^other/, /^t$/] })
    await consumer.joined()
    await bench.send(1, 'new')
    expect(await bench.settled()).toEqual(['new'])
  }))

test.each([true, false])('a later member reads the new partitions; autoCommit: %s', autoCommit =>
  GroupBench.run(1, async bench => {
    const options = { topics: ['t', 'later'], assignors: ['roundrobin'], autoCommit } as const
    const first = await bench.consume(options)
    first.pause([{ topic: 't' }, { topic: 'later' }])
    await bench.grow(3)
    await bench.create(2, 'later')
    for (const partition of [1, 2]) await bench.send(partition, `t${partition}`)
    for (const partition of [0, 1]) await bench.send(partition, `later${partition}`, 'later')
    await bench.consume(options)
    first.resume([{ topic: 't' }, { topic: 'later' }])
    expect((await bench.settled()).toSorted()).toEqual(['later0', 'later1', 't1', 't2'])
  }),
)

test('a second KIP-848 member starts where the first one committed, not at the beginning', () =>
  GroupBench.run(4, async bench => {
    const options = { groupProtocol: 'consumer' } as const
    const members = await Promise.all([bench.consume(options), bench.consume(options)])
    for (const partition of [0, 1, 2, 3]) await bench.send(partition, 'new')
    expect(await bench.settled()).toEqual(Array(4).fill('new'))
    expect(members.map(member => member.assignment().length)).toEqual([2, 2])
  }))

test('a classic group whose topic has grown can still migrate to KIP-848 while it runs', () =>
  GroupBench.run(1, async bench => {
    const [staying, restarting] = [await bench.consume({}, attentive), await bench.consume()]
    await bench.grow(2)
    await bench.settled()
    await restarting.close()
    await bench.settled()
    const migrated = await bench.consume({ groupProtocol: 'consumer' })
    expect([staying, migrated].map(member => member.assignment().length)).toEqual([1, 1])
  }))

test('a member that crashes right after joining misses nothing', () =>
  GroupBench.run(2, async bench => {
    await bench.consume()
    bench.crashConsumer()
    await bench.send(1, 'new')
    await bench.consume()
    expect(await bench.settled()).toEqual(['new'])
  }))

test.each<TextOptions>([{}, { partitions: 'all' }, { groupProtocol: 'consumer' }])(
  'a partition added while no consumer runs is read from its beginning: %j',
  options =>
    GroupBench.run(2, async bench => {
      await (await bench.consume(options)).close()
      await bench.grow(3)
      await bench.send(2, 'new')
      await bench.consume(options)
      expect(await bench.settled()).toEqual(['new'])
    }),
)

test('a partition added to an empty topic while no consumer runs is read from its beginning', () =>
  GroupBench.run(1, async bench => {
    await bench.recreate(1, 0)
    await (await bench.consume()).close()
    await bench.grow(2)
    await bench.send(1, 'new')
    await bench.consume()
    expect(await bench.settled()).toEqual(['new'])
  }))

test('a rebalance before the first manual commit skips nothing', () =>
  GroupBench.run(1, async bench => {
    const consumer = await bench.consume({ assignors: ['range'], autoCommit: false })
    consumer.pause([{ topic: 't' }])
    await bench.send(0, 'new')
    await consumer.subscribe({ topics: ['t', 'other'] })
    await consumer.joined()
    consumer.resume([{ topic: 't' }])
    expect(await bench.settled()).toEqual(['new'])
    expect(await bench.committed(0)).toBe(1)
  }))

test.each([0, 2, 5, 10, 20])(
  'members that join a new group %i ms apart read no old record',
  apartMs =>
    GroupBench.run(6, async bench => {
      const joining = [0, 1, 2].map(i => bench.sleep(i * apartMs).then(() => bench.consume()))
      await Promise.all(joining)
      const values = [0, 1, 2, 3, 4, 5].map(partition => `new${partition}`)
      await Promise.all(values.map((value, partition) => bench.send(partition, value)))
      expect((await bench.settled()).toSorted()).toEqual(values)
    }),
)

test('an offset set by an admin for one partition does not make the others count as new', () =>
  GroupBench.run(2, async bench => {
    const partitions = [{ partition: 0, offset: 0 }]
    await bench.admin.setOffsets({ groupId: 'g', topic: 't', partitions })
    await bench.consume()
    expect(await bench.settled()).toEqual(['old'])
  }))

test('the KafkaJS-compatible API reads an added partition from its beginning', () =>
  GroupBench.run(1, async bench => {
    const { brokers, env } = bench
    const kafka = new KafkaJs({ brokers, env, logLevel: logLevel.NOTHING })
    const consumer = kafka.consumer({ groupId: 'g', metadataMaxAge: 1_000 })
    await consumer.subscribe({ topic: 't' })
    await consumer.run({
      eachMessage: async ({ message }) => void bench.seen.push(`${message.value}`),
    })
    await bench.grow(2)
    await bench.send(1, 'new')
    expect(await bench.settled()).toEqual(['new'])
  }))

/** The error, if any, that stops a consumer with `fromBeginning: 'none'` when `t` grows. */
async function growUnderStrictConsumer(bench: GroupBench, options: TextOptions): Promise<unknown> {
  const partitions = [{ partition: 0, offset: 1 }]
  await bench.admin.setOffsets({ groupId: 'g', topic: 't', partitions })
  const consumer = bench.consumer({ fromBeginning: 'none', ...options }, attentive)
  const ended = consumer
    .run({ eachMessage: ({ value }) => bench.seen.push(value ?? '') })
    .catch((error: unknown) => error)
  await bench.sleep(2_500)
  await bench.grow(2)
  await bench.send(1, 'new')
  return Promise.race([ended, bench.settled().then(() => undefined)])
}

test("with fromBeginning: 'none' a member fails on an added partition", () =>
  GroupBench.run(1, async bench => {
    expect(await growUnderStrictConsumer(bench, {})).toMatchObject({ code: 'ERR_NO_OFFSET' })
    expect(bench.seen).toEqual([])
    expect(await bench.committed(1)).toBe(-1)
  }))

test("with fromBeginning: 'none' a consumer of all partitions reads an added partition", () =>
  GroupBench.run(1, async bench => {
    expect(await growUnderStrictConsumer(bench, { partitions: 'all' })).toBeUndefined()
    expect(bench.seen).toEqual(['new'])
  }))

test('a new topic that is unsubscribed and later resubscribed continues at its offset', () =>
  GroupBench.run(1, async bench => {
    const consumer = await bench.consume({ topics: ['t', 'later'], autoCommit: false })
    await bench.create(1, 'later')
    await bench.send(0, 'first', 'later')
    await bench.until(() => bench.seen.length === 1)
    await consumer.subscribe({ topics: ['t'] })
    await bench.settled()
    await consumer.subscribe({ topics: ['t', 'later'] })
    await bench.settled()
    await bench.send(0, 'second', 'later')
    expect(await bench.settled()).toEqual(['first', 'first', 'second'])
  }))
