// Tests `close` and `stop` when called from one of the handlers that they wait for.

import { expect, test } from 'vitest'
import type { Consumer } from './consumer.ts'
import { ConsumerBench } from './testing/consumer-bench.ts'

type TextConsumer = Consumer<string, string>

/** Creates a consumer of partitions that each hold a, b and c, and tracks its committed offsets. */
function setUp(partitionCount = 1) {
  const bench = new ConsumerBench({ topics: { t: partitionCount } })
  for (let i = 0; i < partitionCount; i++) bench.produce(i, ['a', 'b', 'c'])
  const consumer = bench.consumer({ autoCommitIntervalMs: 600_000 })
  const committed: number[] = Array(partitionCount).fill(0)
  consumer.on('commit', ({ offsets, error }) => {
    for (const { partition, offset } of error === undefined ? offsets : []) {
      committed[partition] = offset
    }
  })
  const { cluster, group } = bench
  const sleep = (ms: number) => cluster.options().env?.clock?.sleep(ms)
  const dispose = () => bench[Symbol.asyncDispose]()
  return { bench, cluster, group, consumer, committed, sleep, [Symbol.asyncDispose]: dispose }
}

const ways: Record<string, (consumer: TextConsumer) => Promise<void>> = {
  close: consumer => consumer.close(),
  stop: consumer => consumer.stop(),
  'await using': async consumer => {
    await using _ = consumer
  },
}

test.each(Object.entries(ways))(
  'a handler can await %s; its message is committed',
  async (_, end) => {
    await using set = setUp()
    const { cluster, group, consumer, committed, sleep } = set
    let committedOnReturn: number | undefined
    const running = consumer.run({
      async eachMessage({ value }) {
        await sleep(5)
        if (value !== 'b') return
        await end(consumer)
        committedOnReturn = committed[0]
      },
    })
    await cluster.settle(running)
    expect([committedOnReturn, committed[0], group.left.length]).toEqual([1, 2, 1])
    expect(cluster.nowMs).toBeLessThan(1_000)
  },
)

test('the message of a handler that throws after close is not committed', async () => {
  await using set = setUp()
  const { cluster, consumer, committed } = set
  const running = consumer.run({
    async eachMessage({ value }) {
      if (value !== 'b') return
      await consumer.close()
      throw new Error('b was not processed')
    },
  })
  await cluster.settle(running)
  expect([committed[0], cluster.pendingTimers]).toEqual([1, 0])
  expect(cluster.nowMs).toBeLessThan(1_000)
})

test('a slow handler that does not await close still has its message committed', async () => {
  await using set = setUp()
  const { cluster, consumer, committed, sleep } = set
  const running = consumer.run({
    async eachMessage() {
      void consumer.close()
      await sleep(3_000)
    },
  })
  await cluster.settle(running)
  expect(committed).toEqual([1])
})

test.each(Object.entries(ways))(
  '%s, started but not awaited by a slow handler, resolves after its message is committed',
  async (_, end) => {
    await using set = setUp()
    const { cluster, group, consumer, committed, sleep } = set
    const atExit = Promise.withResolvers<unknown>()
    const shutDown = async (): Promise<void> => {
      await end(consumer)
      atExit.resolve([committed[0], group.left.length])
    }
    void consumer.run({
      async eachMessage() {
        void shutDown()
        await sleep(1_500)
      },
    })
    expect(await cluster.settle(atExit.promise)).toEqual([1, 1])
  },
)

const indirectly: Record<string, (closed: Promise<void>) => Promise<unknown>> = {
  'catch and finally': closed => closed.catch(() => {}).finally(() => {}),
  'Promise.race': closed => Promise.race([closed, new Promise(() => {})]),
  'Promise.all': closed => Promise.all([closed]),
  'Promise.allSettled': closed => Promise.allSettled([closed]),
}

test.each(Object.entries(indirectly))(
  'a handler can await close later, through %s',
  async (_, wrap) => {
    await using set = setUp()
    const { cluster, consumer, committed, sleep } = set
    const running = consumer.run({
      async eachMessage() {
        const closed = wrap(consumer.close())
        await sleep(250)
        await closed
      },
    })
    await cluster.settle(running)
    expect(committed).toEqual([1])
    expect(cluster.nowMs).toBeLessThan(1_000)
  },
)

test('a handler that waits for close in a callback has its message committed promptly', async () => {
  await using set = setUp()
  const { cluster, consumer, committed } = set
  const running = consumer.run({
    async eachMessage() {
      await new Promise<void>(resolve => void consumer.close().then(() => resolve()))
    },
  })
  await cluster.settle(running)
  expect(committed).toEqual([1])
  expect(cluster.nowMs).toBeLessThan(3_000)
})

test('two batch handlers that close wait for a third one, and not for each other', async () => {
  await using set = setUp(3)
  const { cluster, consumer, committed, sleep } = set
  const ended: number[] = []
  const running = consumer.run({
    concurrency: 3,
    async eachBatch({ partition }) {
      await sleep([500, 600, 2_000][partition] ?? 0)
      if (partition < 2) await consumer.close()
      ended.push(partition)
    },
  })
  await cluster.settle(running)
  expect([ended[0], ended.length, committed]).toEqual([2, 3, [3, 3, 3]])
  expect(cluster.nowMs).toBeLessThan(3_000)
})

test('two handlers that await the same call of close do not wait for its timeout', async () => {
  await using set = setUp(2)
  const { cluster, consumer, committed, sleep } = set
  let closing: Promise<void> | undefined
  const running = consumer.run({
    concurrency: 2,
    async eachBatch() {
      await sleep(500)
      closing ??= consumer.close({ timeoutMs: 50_000 })
      await closing
    },
  })
  await cluster.settle(running)
  expect(committed).toEqual([3, 3])
  expect(cluster.nowMs).toBeLessThan(12_000)
})

test('close from outside waits for a handler, even one that also called close', async () => {
  await using set = setUp()
  const { cluster, consumer, committed, sleep } = set
  let hasBegun = false
  void consumer.run({
    async eachMessage() {
      hasBegun = true
      await consumer.close()
      await sleep(3_000)
    },
  })
  await cluster.until(() => hasBegun)
  await cluster.settle(consumer.close())
  expect(committed).toEqual([1])
  expect(cluster.nowMs).toBeLessThan(4_000)
})

test('close from a timer set by an earlier handler waits for the current handler', async () => {
  await using set = setUp()
  const { cluster, consumer, committed, sleep } = set
  const closed = Promise.withResolvers<void>()
  void consumer.run({
    async eachMessage({ value }) {
      if (value === 'a') void sleep(1_500)?.then(() => closed.resolve(consumer.close()))
      await sleep(1_000)
    },
  })
  await cluster.settle(closed.promise)
  expect(committed).toEqual([2])
})

test('a handler can stop its consumer and run it again', async () => {
  await using set = setUp()
  const { cluster, consumer } = set
  const seen: (string | null)[] = []
  void consumer.run({
    async eachMessage() {
      await consumer.stop()
      void consumer.run({ eachMessage: ({ value }) => seen.push(value) })
    },
  })
  await cluster.until(() => seen.includes('c'))
  expect(seen).toEqual(['b', 'c'])
  expect(cluster.nowMs).toBeLessThan(1_000)
})

test.each([
  ['continues', 1],
  ['breaks', 0],
])('a loop over messages that awaits close and %s commits offset %i', async (how, offset) => {
  await using set = setUp()
  const { cluster, group, consumer, committed } = set
  const loop = async (): Promise<void> => {
    for await (const _ of consumer.messages()) {
      await consumer.close()
      if (how === 'breaks') break
    }
  }
  await cluster.settle(loop())
  expect([committed[0], group.left.length, cluster.pendingTimers]).toEqual([offset, 1, 0])
  expect(cluster.nowMs).toBeLessThan(1_000)
})

test('close from the code that started a loop waits for the loop body', async () => {
  await using set = setUp()
  const { cluster, consumer, committed, sleep } = set
  const begun = Promise.withResolvers<void>()
  const loop = async (): Promise<void> => {
    for await (const _ of consumer.messages()) {
      begun.resolve()
      await sleep(3_000)
    }
  }
  const main = async (): Promise<void> => {
    void loop()
    await begun.promise
    await consumer.close()
  }
  await cluster.settle(main())
  expect(committed).toEqual([1])
})

test('a loop over one partition can await close', async () => {
  await using set = setUp()
  const { cluster, consumer, committed } = set
  const loop = async (): Promise<void> => {
    for await (const partition of consumer.partitions()) {
      for await (const { value } of partition) if (value === 'b') await consumer.close()
    }
  }
  await cluster.settle(loop())
  expect(committed).toEqual([2])
  expect(cluster.nowMs).toBeLessThan(1_000)
})

test('closing after a single next() call does not commit that message', async () => {
  await using set = setUp()
  const { cluster, group, consumer, committed } = set
  const takeOne = async () => {
    await using _ = consumer
    return (await consumer.messages().next()).value?.value
  }
  expect(await cluster.settle(takeOne())).toBe('a')
  expect([committed[0], group.left.length, cluster.pendingTimers]).toEqual([0, 1, 0])
  expect(cluster.nowMs).toBeLessThan(1_000)
})

test.each(['join', 'rebalance', 'commit'] as const)('a %s listener can await close', async name => {
  await using set = setUp()
  const { cluster, group, consumer } = set
  const closed = Promise.withResolvers<void>()
  consumer.on(name, () => closed.resolve(consumer.close()))
  const running = consumer.run({ eachMessage: message => message.commit() })
  await cluster.settle(Promise.all([running, closed.promise]))
  expect(group.left).toHaveLength(1)
  expect(cluster.nowMs).toBeLessThan(1_000)
})

test('a handler that closes when its partition is revoked does not block', async () => {
  await using set = setUp()
  const { bench, cluster, group } = set
  const consumer = bench.consumer({ assignors: ['range'], heartbeatIntervalMs: 100 })
  let stops = 0
  consumer.on('stop', () => stops++)
  const running = consumer.run({
    async eachMessage(_, { signal }) {
      group.rebalance()
      await new Promise(resolve => signal.addEventListener('abort', resolve))
      await consumer.close()
    },
  })
  await cluster.settle(running)
  expect([stops, group.left.length]).toEqual([1, 1])
  expect(cluster.nowMs).toBeLessThan(1_000)
})

test('an assignor and onRecordError can await close', async () => {
  await using set = setUp()
  const { bench, cluster } = set
  const assign = async () => assigning.close().then(() => new Map())
  const assigning: TextConsumer = bench.consumer({
    assignors: [{ name: 'own', isCooperative: false, assign } as never],
  })
  await cluster.settle(assigning.run({ eachMessage() {} }))
  await cluster.settle(assigning.close())
  const reading: TextConsumer = bench.consumer({
    value: { serialize: () => null, deserialize: () => JSON.parse('') } as never,
    onRecordError: async () => reading.close().then(() => 'skip' as const),
  })
  expect(await cluster.settle(reading.messages().next())).toMatchObject({ done: true })
  expect(cluster.nowMs).toBeLessThan(1_000)
})
