// What a client logs about wrong names, ignored options, and messages that it passes over.

import { type Kafka, UnrecoverableError } from '@klamm/client'
import { SimLogger } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { onStore } from '../queue/world.ts'

const eachMessage = (): void => {}
const member = { groupId: 'g', topics: ['t'] }

/** `after` waits, and returns the new warnings. The topic `t` has `count` messages. */
function scene(
  count: number,
  body: (kafka: Kafka, after: (ms: number) => Promise<string[]>) => Promise<void>,
) {
  return onStore(async (kafka, { clock }) => {
    await kafka.admin().createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
    await kafka.producer().send({ topic: 't', messages: Array(count).fill({ value: 'v' }) })
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    await body(kafka, async ms => {
      await clock.sleep(ms)
      return warn.mock.calls.splice(0).map(([text]) => text)
    })
  })
}

test.each(['consumer', 'shareConsumer'] as const)(
  'a %s logs a missing topic, rarely, and its creation',
  kind =>
    scene(1, async (kafka, after) => {
      void kafka[kind]({ groupId: 'g', topics: ['ordres'] }).run({ eachMessage })
      expect(await after(15_000)).toEqual([expect.stringContaining('ordres does not exist; check')])
      expect(await after(60_000)).toEqual([])
      await kafka.admin().createTopics({ topics: [{ topic: 'ordres' }] })
      expect(await after(20_000)).toEqual([expect.stringContaining('is no longer failing')])
    })(),
)

test(
  'a missing partition is logged, and a missing topic beside a pattern',
  scene(1, async (kafka, after) => {
    void kafka.consumer({ partitions: [{ topic: 't', partition: 7 }] }).run({ eachMessage })
    expect(await after(1_000)).toEqual([expect.stringContaining('t-7 does not exist')])
    void kafka.consumer({ groupId: 'g', topics: [/^t$/, 'ordres'] }).run({ eachMessage })
    expect(await after(1_000)).toEqual([expect.stringContaining('ordres does not exist')])
  }),
)

test.each([false, true])('deleted messages are counted, with fromBeginning: %s', fromBeginning =>
  scene(1_000, async (kafka, after) => {
    const at = (offset: number) => ({ topic: 't', partitions: [{ partition: 0, offset }] })
    await kafka.admin().setOffsets({ groupId: 'g', ...at(0) })
    await kafka.admin().deleteTopicRecords(at(10))
    void kafka.consumer({ ...member, fromBeginning }).run({ eachMessage })
    const line = /skipped 10 messages of t-0: they were deleted, and it continues at the oldest/
    expect(await after(10_000)).toContainEqual(expect.stringMatching(line))
  })(),
)

test.each([false, true])('every dead letter is counted, with an early close: %s', closes =>
  scene(5, async (kafka, after) => {
    const consumer = kafka.consumer({
      ...member,
      fromBeginning: true,
      attempts: 1,
      deadLetterTopic: 'dead',
    })
    void consumer.run({ eachMessage: () => Promise.reject(new UnrecoverableError('no')) })
    expect(await after(8_000)).toEqual(['a message has failed and is now a dead letter'])
    if (closes) await consumer.close()
    expect(await after(closes ? 0 : 10_000)).toEqual([expect.stringMatching(/^4 more messages/)])
  })(),
)

test(
  'a deadLetterTopic that nothing is sent to is logged',
  scene(1, async (kafka, after) => {
    kafka.consumer({ ...member, deadLetterTopic: 'd' })
    expect(await after(0)).toEqual([expect.stringMatching(/^deadLetterTopic is ignored/)])
  }),
)

test(
  "the error for a group with KafkaJS's assignor names the option",
  scene(1, async (kafka, after) => {
    void kafka.consumer({ ...member, assignors: ['RoundRobinAssigner'] }).run({ eachMessage })
    await after(8_000)
    await expect(kafka.consumer(member).run({ eachMessage })).rejects.toThrow(
      /`assignors` .*RoundRobinAssigner/,
    )
  }),
)
