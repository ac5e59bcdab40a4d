// The pipeline and a consumer's transactional offsets against scripted coordinators.

import { EndTxn, OffsetCommit, TxnOffsetCommit } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ConsumerBench } from '../consumer/testing/consumer-bench.ts'
import { Kafka } from '../kafka.ts'
import { values } from '../producer/testing/stored.ts'
import {
  FakeTransactions,
  offsetsCommitted,
} from '../producer/transaction/testing/fake-transactions.ts'
import { string } from '../serde/formats.ts'

/** A pipeline that copies `a`, `b` and `c` from `t` to `out`, and calls `during` for each. */
function copier(during: (value: string | null, attempt: number) => unknown = () => {}) {
  const bench = new ConsumerBench({ topics: { t: 1, out: 1 } })
  const { cluster: fake, group } = bench
  const coordinator = new FakeTransactions(fake, 2)
  const pipeline = new Kafka(fake.options()).pipeline({
    consumer: { groupId: 'g', topics: ['t'], value: string(), heartbeatIntervalMs: 100 },
  })
  bench.produce(0, ['a', 'b', 'c'])
  const handled: (string | null)[] = []
  const stop = new AbortController()
  const running = pipeline.run({
    signal: stop.signal,
    async eachMessage({ value }, output) {
      handled.push(value)
      void output.enqueue({ topic: 'out', value })
      await during(value, handled.filter(each => each === value).length)
    },
  })
  const finish = async (): Promise<void> => {
    await fake.until(() => coordinator.committed.includes(3))
    await fake.settle(Promise.all([pipeline.close(), running]))
    expect([fake.requests(OffsetCommit), fake.pendingTimers]).toEqual([[], 0])
  }
  const sleep = (ms: number) => fake.env.clock.sleep(ms)
  return { fake, group, coordinator, pipeline, running, handled, finish, sleep, stop }
}

test('the output and the offsets of a batch commit together, as a member of the group', async () => {
  const { fake, group, coordinator, finish } = copier()
  await finish()
  expect([values(fake, 'out'), coordinator.committed]).toEqual([['a', 'b', 'c'], [3]])
  const sent = fake.requests(TxnOffsetCommit)[0]?.request
  expect(sent).toMatchObject({ memberId: group.left[0], generationIdOrMemberEpoch: 1 })
})

test('a handler error rewinds to the last commit, not to the start of the batch', async () => {
  const all = copier(async (value, attempt) => {
    if (value === 'a') await all.sleep(150)
    if (value === 'c' && attempt === 1) throw new Error('try again')
  })
  await all.finish()
  expect(all.handled).toEqual(['a', 'b', 'c', 'b', 'c'])
  expect(all.coordinator.committed).toEqual([1, 3])
})

test('a handler whose partition was lost and assigned again cannot commit', async () => {
  const all = copier(async (value, attempt) => {
    if (value !== 'a' || attempt > 1) return
    all.group.forget()
    await all.sleep(2_000)
    expect(all.pipeline.consumer.assignment()).toHaveLength(1)
  })
  await all.finish()
  expect(all.handled).toEqual(['a', 'a', 'b', 'c'])
  expect([all.coordinator.ended, all.coordinator.committed]).toEqual([['abort', 'commit'], [3]])
})

test('resends offsets rejected due to a rebalance if the partition is still assigned', async () => {
  const { fake, group, handled, finish } = copier()
  fake.once(TxnOffsetCommit, async (request, { sleep }) => {
    group.rebalance()
    await sleep(500)
    return offsetsCommitted(request, 'ILLEGAL_GENERATION')
  })
  await finish()
  expect(handled).toEqual(['a', 'b', 'c'])
  const sent = fake.requests(TxnOffsetCommit)
  expect(sent.map(({ request }) => request.generationIdOrMemberEpoch)).toEqual([1, 2])
})

test.each([
  ['close', 'commits', [1]],
  ['signal', 'aborts', []],
])('%s %s the running transaction, and handles no more', async (how, _, committed) => {
  const all = copier(() => all.sleep(50))
  await all.fake.until(() => all.handled.length > 0)
  await all.fake.settle(
    Promise.all([how === 'close' ? all.pipeline.close() : all.stop.abort(), all.running]),
  )
  expect([values(all.fake, 'out'), all.coordinator.committed]).toEqual([['a'], committed])
})

test('the pipeline stops instead of reprocessing if a commit’s outcome is unknown', async () => {
  const { fake, group, running, handled } = copier()
  fake.on(EndTxn, () => 'close')
  const failed = running.catch((error: unknown) => error)
  await fake.run(130_000)
  expect(await failed).toMatchObject({ code: 'ERR_COMMIT_UNKNOWN' })
  expect([handled.length, group.members.size]).toEqual([3, 0])
})

test('options that would break exactly-once processing are rejected', async () => {
  await using bench = new ConsumerBench()
  const { cluster: fake } = bench
  new FakeTransactions(fake, 2)
  const kafka = new Kafka(fake.options())
  const consumer = { groupId: 'g', topics: ['t'], autoCommit: true }
  expect(() => kafka.pipeline({ consumer })).toThrow('consumer.autoCommit')
  const producer = kafka.producer({ transactionalId: 'x' })
  const offsets = [{ topic: 't', partition: 0, offset: 1 }]
  const member = bench.consumer()
  await fake.settle(member.joined())
  const error = await fake.rejection(producer.transaction(tx => tx.sendOffsets(member, offsets)))
  expect(error.message).toContain('autoCommit')
})
