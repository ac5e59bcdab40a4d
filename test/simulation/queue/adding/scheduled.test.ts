// Changing, by its id, a delayed job that waits in the schedule topic below `klamm.version` 6.

import type { Kafka, Queue } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { beforeEach, expect, test, vi } from 'vitest'
import { Producer } from '../../../../packages/client/src/producer/producer.ts'
import { Operations, refusalError } from '../../../../packages/client/src/queue/store/operations.ts'
import { startingAtLevel } from '../../jobs/first-level.ts'
import { expectCounts, listAll, onStore } from '../world.ts'

beforeEach(() => startingAtLevel(5)[Symbol.dispose])

async function withJob(kafka: Kafka, world: Simulation, delay: number) {
  const queue = await kafka.queue<number>('q')
  const producer = kafka.producer({ transactionalId: 't' })
  const runAt = Math.floor(world.clock.wallMs()) + delay
  await producer.transaction(transaction =>
    queue.add('job', 1, { jobId: 'j', dedupFor: 0, runAt, transaction }),
  )
  await expectCounts(world, queue, { delayed: 1 })
  return { queue, other: await world.client().queue<number>('q'), producer, runAt }
}

/** Holds the next copy of a job back until `work` is done, and fails it if that does. */
function beforeCopy(work: () => Promise<unknown>) {
  const { enqueue } = Operations.prototype
  let isFirst = true
  return vi.spyOn(Operations.prototype, 'enqueue').mockImplementation(function (
    this: Operations,
    ...args
  ) {
    const [, { op }, outcomes, index] = args
    if (op !== 'add' || !isFirst) return enqueue.apply(this, args)
    isFirst = false
    work().then(
      () => enqueue.apply(this, args),
      error => outcomes.settle(index, undefined, error),
    )
  })
}

const statesIn = async (queue: Queue<number>) => (await listAll(queue)).map(({ state }) => state)

test.for([
  ['comes due', (_, world) => world.clock.sleep(20_000), ['waiting']],
  ['is promoted', queue => queue.promote('j'), ['waiting']],
  ['is cancelled', queue => queue.cancel('j'), ['cancelled']],
  ['is removed', queue => queue.remove('j'), []],
  ['is drained', queue => queue.drain(), []],
] satisfies [string, (queue: Queue<number>, world: Simulation) => Promise<unknown>, string[]][])(
  'a job that %s while it is copied into the store is neither repeated nor revived',
  ([, meanwhile, states]) =>
    onStore(async (kafka, world) => {
      const { queue, other } = await withJob(kafka, world, 10_000)
      using _copy = beforeCopy(() => meanwhile(other, world))
      expect(await queue.promote('j')).toBe(false)
      await world.clock.sleep(1_000)
      expect(await statesIn(queue)).toEqual(states)
    })(),
)

test(
  'a late copy does not replace the job that has got a signal and an update',
  onStore(async (kafka, world) => {
    const { queue, other, runAt } = await withJob(kafka, world, 10_000)
    using _copy = beforeCopy(async () => {
      expect([await other.signal('j', 'a', 1), await other.update('j', { data: 2 })]).toEqual([
        true,
        true,
      ])
    })
    expect(await queue.signal('j', 'b', 3)).toBe(true)
    expect(await listAll(queue)).toMatchObject([{ state: 'delayed', runAt }])
    queue.worker(async ({ data }, { step }) => [
      await step.waitForEvent('a'),
      data,
      await step.waitForEvent('b'),
    ])
    expect(await queue.waitUntilFinished('j', { timeoutMs: 20_000 })).toEqual([1, 2, 3])
  }),
)

test(
  'a job whose copy has failed keeps its time in lists, and still comes due',
  onStore(async (kafka, world) => {
    const { queue, runAt } = await withJob(kafka, world, 10_000)
    using _copy = beforeCopy(() => Promise.reject(new Error('crashed')))
    await expect(queue.update('j', { data: 2 })).rejects.toThrow('crashed')
    expect(await listAll(queue)).toMatchObject([{ state: 'delayed', runAt }])
    await world.clock.sleep(361_000)
    expect(await listAll(queue)).toMatchObject([{ state: 'waiting', data: 1 }])
  }),
)

test(
  'while an open transaction has the id, an update fails and loses no job, and a removal works',
  onStore(async (kafka, world) => {
    const { queue, producer } = await withJob(kafka, world, 3_600_000)
    const again = { jobId: 'j', delay: 3_600_000, dedupFor: 0 }
    await producer.transaction(async transaction => {
      await queue.add('job', 2, { ...again, transaction })
      await expect(queue.update('j', { data: 3 })).rejects.toThrow('being added in a transaction')
    })
    await world.clock.sleep(1_000)
    expect(await listAll(queue)).toMatchObject([{ data: 2 }])
    await producer.transaction(async transaction => {
      await queue.add('job', 4, { ...again, transaction })
      expect(await queue.remove('j')).toBe(true)
    })
    await world.clock.sleep(1_000)
    expect(await listAll(queue)).toEqual([])
  }),
)

test(
  'a removal spares the job that its client adds right after it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const removing = queue.remove('j')
    await world.clock.sleep(0)
    await queue.add('job', 1, { jobId: 'j' })
    expect([await removing, await statesIn(queue)]).toEqual([false, ['waiting']])
  }),
)

test(
  'a job runs once although a transaction adds its id during the copy, and aborts',
  onStore(async (kafka, world) => {
    const { queue, producer } = await withJob(kafka, world, 10_000)
    using _copy = beforeCopy(async () => {
      const transaction = await producer.beginTransaction()
      await queue.add('job', 2, { jobId: 'j', delay: 10_000, dedupFor: 0, transaction })
      void world.clock.sleep(2_000).then(() => transaction.abort())
    })
    expect(await queue.promote('j')).toBe(true)
    await world.clock.sleep(400_000)
    expect(await statesIn(queue)).toEqual(['waiting'])
  }),
)

test(
  'a job whose copy the store refuses comes due at its time',
  onStore(async (kafka, world) => {
    const { queue } = await withJob(kafka, world, 10_000)
    const refusal = refusalError('q', { refused: 'INVALID_REQUEST', message: 'a long name' })
    using _copy = beforeCopy(() => Promise.reject(refusal))
    await expect(queue.promote('j')).rejects.toThrow('a long name')
    await world.clock.sleep(11_000)
    expect(await statesIn(queue)).toEqual(['waiting'])
  }),
)

test(
  'a job of a client of 0.3.0 that comes due while it is removed does not run',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const at = `${Math.floor(world.clock.wallMs()) + 10_000}`
    const headers = { 'klamm.at': at, 'klamm.name': 'job' }
    const [topic] = (await kafka.admin().listTopics()).filter(name => name.includes('later'))
    await kafka.producer().send({ topic: topic!, messages: [{ key: 'j', value: '1', headers }] })
    await expectCounts(world, queue, { delayed: 1 })
    const { enqueue } = Producer.prototype
    using _write = vi.spyOn(Producer.prototype, 'enqueue').mockImplementationOnce(async function (
      this: Producer,
      ...args
    ) {
      await world.clock.sleep(20_000)
      return await enqueue.apply(this, args)
    })
    expect([await queue.remove('j'), await statesIn(queue)]).toEqual([true, []])
  }),
)
