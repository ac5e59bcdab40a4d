// Tests KafkaJS-style handlers against the fake cluster.

import { expect, test } from 'vitest'
import { ConsumerBench } from '../../consumer/testing/consumer-bench.ts'
import { Kafka, logLevel } from '../index.ts'
import type { ConsumerRunConfig } from './run-config.ts'

const values = Array.from({ length: 20 }, (_, i) => `${i}`)

/** Called by handlers for each message. */
type Turns = () => void

const handlers: readonly [string, (onMessage: Turns) => ConsumerRunConfig][] = [
  ['eachMessage', onMessage => ({ eachMessage: async () => onMessage() })],
  [
    'eachBatch that calls heartbeat',
    onMessage => ({
      async eachBatch({ batch, heartbeat }) {
        for (const _ of batch.messages) {
          onMessage()
          await heartbeat()
        }
      },
    }),
  ],
]

test.each(handlers)('a CPU-bound %s yields so that heartbeats can be sent', async (_, runWith) => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  bench.produce(0, values)
  const { clock } = cluster.env
  let calculatedMs = 0
  const busy = { ...clock, monotonicMs: () => clock.monotonicMs() + calculatedMs }
  const env = { ...cluster.env, clock: busy }
  const kafka = new Kafka({ brokers: cluster.bootstrap, env, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'g' })
  await cluster.settle(consumer.subscribe({ topic: 't', fromBeginning: true }))
  let turns = 0
  const turnsBefore: number[] = []
  const onMessage = (): void => {
    turnsBefore.push(turns)
    clock.setTimer(0, () => {
      turns += 1
    })
    calculatedMs += 20
  }
  await cluster.settle(consumer.run(runWith(onMessage)))
  await cluster.until(() => turnsBefore.length === values.length)
  expect(turnsBefore.at(-1)).toBeGreaterThan(values.length / 2)
  await cluster.settle(consumer.disconnect())
})

test.each([true, false])(
  'COMMIT_OFFSETS omits start offsets: fromBeginning %s',
  async fromBeginning => {
    await using bench = new ConsumerBench()
    const { cluster } = bench
    const kafka = new Kafka({
      brokers: cluster.bootstrap,
      env: cluster.env,
      logLevel: logLevel.NOTHING,
    })
    const consumer = kafka.consumer({ groupId: 'g' })
    const reported: unknown[] = []
    consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => reported.push(...payload.topics))
    await cluster.settle(consumer.subscribe({ topic: 't', fromBeginning }))
    await cluster.settle(consumer.run({ eachMessage: async () => {} }))
    await cluster.settle(cluster.env.clock.sleep(10_000))
    bench.produce(0, ['a'])
    await cluster.until(() => reported.length > 0)
    await cluster.settle(consumer.disconnect())
    expect(reported).toEqual([{ topic: 't', partitions: [{ partition: 0, offset: '1' }] }])
  },
)
