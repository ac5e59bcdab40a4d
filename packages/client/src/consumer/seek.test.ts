// Going somewhere else: by offset and by time, before there is an assignment, while it is changed,
// and with a fetch under way.

import { BatchBuilder, Fetch, ListOffsets } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { SeekTarget } from './fetch/start-offsets.ts'
import { ConsumerBench } from './testing/consumer-bench.ts'

const at = { topic: 't', partition: 0 }

/** One record a second: the record at offset n is of (n + 1) s. */
function produceInTime({ cluster }: ConsumerBench, count: number): void {
  for (let n = 0; n < count; n++) {
    const builder = new BatchBuilder({ initialBytes: 100 })
    const value = new TextEncoder().encode(`${n}`)
    builder.append({ key: null, value, timestamp: 1_000 * (n + 1) })
    cluster.append('t', 0, builder.build({}))
  }
}

const targets: readonly (readonly [SeekTarget, string])[] = [
  [{ offset: 3 }, '3'],
  [{ offset: 'beginning' }, '0'],
  [{ timestamp: 2_500 }, '2'],
  [{ timestamp: 0 }, '0'],
  // Neither is there yet: whatever comes next.
  [{ offset: 'end' }, 'new'],
  [{ timestamp: 9_000 }, 'new'],
]

test.each(targets)(
  '%o is found, before and after the partition is assigned',
  async (target, first) => {
    await using bench = new ConsumerBench({ topics: { t: 1 } })
    const { cluster } = bench
    produceInTime(bench, 5)
    for (const isAssigned of [false, true]) {
      const consumer = bench.consumer({ groupId: isAssigned ? 'before' : 'after' })
      const stream = consumer.messages()
      if (isAssigned) await cluster.settle(stream.next())
      consumer.seek({ ...at, ...target })
      await cluster.settle(consumer.joined())
      const next = stream.next()
      if (first === 'new') bench.produce(0, ['new'])
      expect((await cluster.settle(next)).value?.value).toBe(first)
      await cluster.settle(consumer.close({ timeoutMs: 100 }))
    }
  },
)

test('a seek while a fetch is under way drops what that one brings', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  produceInTime(bench, 5)
  const consumer = bench.consumer()
  cluster.once(Fetch, async (_, { sleep }) => {
    consumer.seek({ ...at, offset: 4 })
    await sleep(100)
    return undefined
  })
  const { value } = await cluster.settle(consumer.messages().next())
  expect(value?.offset).toBe(4)
})

test('a seek while the group rebalances holds, whoever has the partition meanwhile', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  produceInTime(bench, 5)
  const consumer = bench.consumer({ assignors: ['range'] })
  const stream = consumer.messages()
  await cluster.settle(stream.next())
  let isRevoked = false
  consumer.on('rebalance', ({ revoked }) => {
    if (revoked.length === 0) return
    isRevoked = true
    consumer.seek({ ...at, offset: 4 })
  })
  group.rebalance()
  const offsets: (number | undefined)[] = []
  while (!isRevoked) offsets.push((await cluster.settle(stream.next())).value?.offset)
  expect(offsets.at(-1)).toBe(4)
})

test('a leader that cannot tell the time is asked again', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  produceInTime(bench, 3)
  cluster.once(ListOffsets, 'close')
  const consumer = bench.consumer()
  consumer.seek({ ...at, timestamp: 2_000 })
  const { value } = await cluster.settle(consumer.messages().next())
  expect(value?.offset).toBe(1)
})

test.each([
  { offset: -1 },
  { offset: 0.5 },
  { offset: Number.NaN },
  { offset: 'start' as 'end' },
  { timestamp: -1 },
  { timestamp: Number.NaN },
])('%o is no place', async target => {
  await using bench = new ConsumerBench()
  const consumer = bench.consumer()
  expect(() => consumer.seek({ ...at, ...target })).toThrow('must be a non-negative integer')
})
