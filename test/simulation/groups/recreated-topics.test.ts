// A topic is deleted and created again under running consumers: no offset of the old topic is
// committed for the new one or used to fetch from it.

import { Kafka as KafkaJs, logLevel } from '@klamm/client/kafkajs'
import { OffsetCommit, OffsetFetch } from '@klamm/protocol'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Versions } from '../../../packages/client/src/network/versions.ts'
import { method } from '../mutations/mutation.ts'
import { GroupBench, type TextOptions } from './group-bench.ts'

const fresh = ['new0', 'new1', 'new2']
const fromBeginning = true

/** Makes offset requests use topic names, as with Apache Kafka before 4.2, which has no ids. */
function useTopicNames(): void {
  const undo = method(Versions.prototype, 'highest', original => {
    return function (schema, limit) {
      const isCapped = schema.key === OffsetCommit.key || schema.key === OffsetFetch.key
      return original.call(this, schema, isCapped ? 9 : limit)
    }
  })
  onTestFinished(undo)
}

const consumers: Record<string, TextOptions> = {
  'a member': { fromBeginning },
  'an eager member without fromBeginning': { assignors: ['range'] },
  'a member that subscribes by pattern': { topics: [/^t$/] },
  'a member that never commits': { autoCommit: false },
  'a standalone consumer': { groupId: undefined, partitions: 'all' },
  'a consumer of given partitions': { partitions: [{ topic: 't', partition: 0 }] },
}

describe.each(['ids', 'names'])('with offset requests by topic %s', by => {
  const run: typeof GroupBench.run = (partitions, body) => {
    if (by === 'names') useTopicNames()
    return GroupBench.run(partitions, body)
  }

  test.each(Object.entries(consumers))(
    '%s reads all records of each re-created topic',
    (_, options) =>
      run(1, async bench => {
        await bench.consume(options)
        await bench.sleep(100)
        for (const gapMs of [0, 500, 1_500, 8_000]) {
          await bench.send(0, 'uncommitted')
          await bench.until(() => bench.seen.at(-1) === 'uncommitted')
          bench.seen.length = 0
          await bench.recreate(1, gapMs)
          await bench.send(0, [...fresh, ...fresh])
          await bench.sleep(8_000)
          expect(bench.seen, `gap of ${gapMs} ms`).toEqual([...fresh, ...fresh])
        }
      }),
  )

  test.each([500, 1_000, 2_000])('skips no record of a topic re-created after %i ms', gapMs =>
    run(1, async bench => {
      await (await bench.consume({ fromBeginning })).caughtUp()
      await bench.recreate(1, gapMs)
      await bench.send(0, fresh)
      expect(await bench.settled()).toEqual(['old', ...fresh])
    }),
  )

  test.each([0, 1_000])('ignores a stale handler’s commit and seek (gap %i ms)', gapMs =>
    run(1, async bench => {
      const consumer = bench.consumer({ fromBeginning, autoCommit: false })
      void consumer.run({
        async eachMessage(message) {
          bench.seen.push(message.value ?? '')
          if (message.value !== 'old') return
          await bench.recreate(1, gapMs)
          await bench.send(0, fresh)
          await bench.sleep(5_000)
          const next = { topic: 't', partition: 0, offset: message.offset + 1 }
          await Promise.allSettled([message.commit(), consumer.commit([next])])
          consumer.seek(next)
        },
      })
      expect(await bench.settled()).toEqual(['old', ...fresh])
      expect(await bench.committed(0)).toBe(-1)
    }),
  )
})

test('a paused member that has not noticed the new topic commits nothing for it', () =>
  GroupBench.run(1, async bench => {
    const consumer = await bench.consume({ fromBeginning, autoCommit: false })
    await consumer.caughtUp()
    consumer.pause([{ topic: 't' }])
    await bench.sleep(1_000)
    await bench.recreate(1, 0)
    await bench.send(0, fresh)
    await consumer.commit()
    expect(await bench.committed(0)).toBe(-1)
    expect(await bench.settled()).toEqual(['old'])
    consumer.resume([{ topic: 't' }])
    expect(await bench.settled()).toEqual(['old', ...fresh])
  }))

test.each([1, 4])('two members read all %i partitions of the new topic once', count =>
  GroupBench.run(2, async bench => {
    const leader = await bench.consume()
    const follower = await bench.consume()
    await bench.until(() => follower.assignment().length === 1)
    leader.pause([{ topic: 't' }])
    await bench.sleep(6_000)
    await bench.recreate(count, 0)
    const values = Array.from({ length: count }, (_, partition) => `new${partition}`)
    for (const [partition, value] of values.entries()) await bench.send(partition, value)
    await bench.until(() => leader.assignment().length + follower.assignment().length === count)
    leader.resume([{ topic: 't' }])
    expect((await bench.settled()).toSorted()).toEqual(values)
  }),
)

test('a pending seek in an unassigned partition of the old topic is dropped', () =>
  GroupBench.run(2, async bench => {
    const first = await bench.consume()
    const second = await bench.consume()
    await bench.until(() => second.assignment().length === 1)
    const [{ partition } = { partition: -1 }] = second.assignment()
    first.seek({ topic: 't', partition, offset: 1 })
    second.pause([{ topic: 't' }])
    await bench.recreate(2, 0)
    await bench.send(partition, fresh)
    await bench.sleep(2_000)
    await second.close()
    expect(await bench.settled()).toEqual(fresh)
  }))

test('the KafkaJS-compatible API commits no offset of the old topic', () =>
  GroupBench.run(1, async bench => {
    const { brokers, env } = bench
    const kafka = new KafkaJs({ brokers, env, logLevel: logLevel.NOTHING })
    const consumer = kafka.consumer({ groupId: 'g' })
    await consumer.subscribe({ topic: 't', fromBeginning })
    await consumer.run({
      autoCommit: false,
      async eachBatch({ batch, resolveOffset, uncommittedOffsets, commitOffsetsIfNecessary }) {
        bench.seen.push(...batch.messages.map(({ value }) => `${value}`))
        if (bench.seen.length === 1) {
          resolveOffset(batch.lastOffset())
          await bench.recreate(1, 0)
          await bench.send(0, fresh)
          await bench.sleep(2_000)
        }
        await commitOffsetsIfNecessary(uncommittedOffsets())
      },
    })
    expect(await bench.settled()).toEqual(['old', ...fresh])
    expect(await bench.committed(0)).toBe(-1)
  }))
