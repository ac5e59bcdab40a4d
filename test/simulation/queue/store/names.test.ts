// Ids, schedulers and groups whose jobs are in another partition, or not in the store yet.

import type { Kafka, Queue } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test } from 'vitest'
import { StoreLeader } from '../../../../packages/broker/src/jobs/serving/store-leader.ts'
import { partitionOfKey } from '../../../../packages/broker/src/jobs/state/placement.ts'
import { queueLink } from '../../../../packages/client/src/queue/definitions/definitions.ts'
import { HeldOutbox } from '../../jobs/held-outbox.ts'
import { stallAdds } from '../../jobs/stalled-adds.ts'
import { method } from '../../mutations/patching.ts'
import { expectCounts, listAll, onStore } from '../world.ts'

const hour = 3_600_000
/** A group in each of four partitions. */
const groups = [0, 1, 2, 3].map(
  partition => [...'abcdefghijklmnop'].find(each => partitionOfKey(each, 4) === partition)!,
)
const gone = { code: 'ERR_JOB_NOT_FOUND' }

function waitForPayment(queue: Queue) {
  return queue.worker((_, { step }) => step.waitForEvent('paid'), { concurrency: 10 })
}

test('brokers and clients choose the same partition for any text', () =>
  onStore(async kafka => {
    const { adder } = (await kafka.queue('mail', { partitions: 7 }))[queueLink].store('')
    for (const id of ['a', '%41 b', 'ç"\n', '😀', 'x\ud800', '\udc00\ud800y', '日本語']) {
      expect(partitionOfKey(id, 7)).toBe(adder.partitionOf({ id }))
    }
  })())

test(
  'one scheduler remains when clients declare it at once under different groups',
  onStore(async (kafka, world) => {
    const queues = [
      await kafka.queue('mail', { partitions: 8 }),
      await world.client().queue('mail'),
    ]
    const ids = Array.from({ length: 20 }, (_, i) => `s${i}`)
    const declare = (queue: Queue, i: number) =>
      ids.map(id => queue.upsertJobScheduler(id, { every: hour }, { opts: { group: id + i } }))
    await Promise.all(queues.flatMap(declare))
    const listed = await queues[0]!.getJobSchedulers()
    expect(listed.map(({ id }) => id).sort()).toEqual([...ids].sort())
    for (const id of ids) expect(await queues[1]!.removeJobScheduler(id)).toBe(true)
    expect(await queues[0]!.getJobSchedulers()).toEqual([])
  }, 3),
)

test.each(['is dead', 'wakes up'])(
  'a client that stops during add and %s holds up its id for seconds',
  fate =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('mail', { partitions: 4 })
      const stalled = await world.client().queue('mail')
      const resume = stallAdds(stalled)
      const first = stalled.add('first', 1, { jobId: 'id', group: groups[0] })
      await world.clock.sleep(100)
      const startMs = world.clock.monotonicMs()
      const second = queue.add('second', 2, { jobId: 'id', group: groups[1] })
      await world.clock.sleep(100)
      await Promise.all([queue.add('other', 3), queue.add('other', 4, { jobId: 'other' })])
      await queue.cancel('other')
      expect(world.clock.monotonicMs() - startMs).toBeLessThan(500)
      expect((await second).duplicate).toBe(false)
      expect(world.clock.monotonicMs() - startMs).toBeLessThan(3_000)
      if (fate === 'wakes up') {
        resume()
        expect((await first).duplicate).toBe(true)
      }
      const jobs = (await listAll(queue)).filter(({ id }) => id === 'id')
      expect(jobs.map(({ name }) => name)).toEqual(['second'])
    }, 3)(),
)

test(
  'a job waits for an earlier one with its key whose id is contested',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { partitions: 4, ordered: true })
    const stalled = await world.client().queue('mail')
    stallAdds(stalled)
    void stalled.add('lost', 0, { jobId: 'id', key: groups[0] })
    await world.clock.sleep(100)
    const first = queue.add('first', 1, { jobId: 'id', key: groups[1] })
    await world.clock.sleep(100)
    await Promise.all([first, queue.add('second', 2, { key: groups[1] })])
    expect((await queue.getWaiting()).map(({ name }) => name)).toEqual(['first', 'second'])
  }),
)

test(
  'the hold of a client of 0.3.0 is not taken from it, and holds up no other job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { partitions: 4 })
    const hold = (target?: number) =>
      queue[queueLink].store('').operations.run(partitionOfKey('id', 4), {
        op: 'hold',
        id: 'id',
        token: 'old',
        target,
      })
    await hold(0)
    const added = queue.add('job', 1, { jobId: 'id', group: groups[1] })
    await world.clock.sleep(10_000)
    await queue.add('other', 2)
    await expectCounts(world, queue, { waiting: 1 })
    await hold()
    expect((await added).duplicate).toBe(false)
  }),
)

type Way = (queue: Queue, group: string, kafka: Kafka, world: Simulation) => Promise<unknown>

const staleWays: Record<string, Way> = {
  'a flow': (queue, group, kafka) =>
    kafka.addFlow([{ ref: 'stale', queue, data: 1, opts: { group } }]),
  'a scheduler': (queue, group) =>
    queue.upsertJobScheduler('stale', { every: 100, overlap: 'skip' }, { opts: { group } }),
  'a transaction': (queue, group, kafka) =>
    kafka
      .producer({ transactionalId: 't' })
      .transaction(transaction => queue.add('stale', 1, { group, transaction })),
  'a step': async (queue, group, kafka) => {
    const parents = await kafka.queue('parents')
    parents.worker((_, { step }) => step.invoke('stale', queue, 1, { group }))
    await parents.add('parent', 1)
  },
}

/** Starts a job of the group that does not end, and returns the names of all that start. */
async function occupy(world: Simulation, group: string): Promise<[Queue, string[]]> {
  const fresh = await world.client().queue('mail', { partitions: 4, groups: { concurrency: 1 } })
  const started: string[] = []
  await fresh.add('fresh', 1, { group })
  fresh.worker(({ name }) => new Promise(() => started.push(name)), { concurrency: 9 })
  await world.until(() => started.length > 0)
  return [fresh, started]
}

test.each(Object.keys(staleWays))(
  '%s of a client that has not seen new partitions keeps the limit of a group',
  way =>
    onStore(async (kafka, world) => {
      const stale = await kafka.queue('mail')
      const [fresh, started] = await occupy(world, groups[3]!)
      await staleWays[way]!(stale, groups[3]!, kafka, world)
      await world.clock.sleep(3_000)
      expect(started).toEqual(['fresh'])
      await expectCounts(world, fresh, { active: 1, waiting: 1 })
    })(),
)

test(
  'the jobs of a scheduler follow its group to a new partition, and do not overlap',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    const opts = { group: groups[3] }
    await queue.upsertJobScheduler('s', { every: 5_000, overlap: 'skip' }, { opts })
    const [fresh, started] = await occupy(world, groups[3]!)
    await world.clock.sleep(16_000)
    await fresh.upsertJobScheduler('s', { every: 1_000, overlap: 'skip' }, { opts })
    await world.clock.sleep(3_000)
    expect(started).toEqual(['fresh'])
    await expectCounts(world, fresh, { active: 1, waiting: 1 })
    expect(await fresh.getJobSchedulers()).toHaveLength(1)
  }),
)

test(
  'a client that has not seen new partitions finds and changes the jobs in them',
  onStore(async (kafka, world) => {
    const open = () => world.client().queue('mail')
    const [signalling, cancelling, waiting] = [await open(), await open(), await open()]
    const [listing, retrying, limiting] = [await open(), await open(), await open()]
    const fresh = await kafka.queue('mail', { partitions: 4 })
    const paid = await fresh.add('job', 1, { group: groups[3] })
    const late = await fresh.add('job', 1, { group: groups[3], delay: hour })
    waitForPayment(fresh)
    const result = waiting.waitUntilFinished(paid.id)
    expect(await signalling.signal(paid.id, 'paid', 7)).toBe(true)
    expect(await cancelling.cancel(late.id)).toBe('removed')
    expect(await result).toBe(7)
    expect(await listAll(listing)).toHaveLength(2)
    await limiting.setGroup(groups[3]!, { paused: true })
    expect(await retrying.retry(paid.id)).toBe(true)
    await world.clock.sleep(1_000)
    await expectCounts(world, fresh, { waiting: 1 })
  }),
)

test.each([
  [1, undefined],
  [1, 'id'],
  [4, undefined],
  [4, 'id'],
])(
  'with %i partitions and the jobId %s, a job in the outbox can be cancelled and signalled',
  (partitions, jobId) =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('mail', { partitions })
      const outbox = new HeldOutbox()
      const add = (suffix: string) =>
        queue.add('job', 1, { db: outbox.db, group: 'g', jobId: jobId && jobId + suffix })
      const [cancelled, paid] = [await add('1'), await add('2')]
      const started: string[] = []
      queue.worker(({ id }, { step }) => started.push(id) && step.waitForEvent('paid'))
      expect(await (await world.client().queue('mail')).cancel(cancelled.id)).toBe('requested')
      expect(await queue.signal(paid.id, 'paid', 7)).toBe(true)
      expect(await queue.signal(paid.id, 'paid', 8)).toBe(false)
      const result = paid.waitUntilFinished()
      await world.clock.sleep(5_000)
      await outbox.relay(queue)
      expect(await result).toBe(7)
      await expect(cancelled.waitUntilFinished()).rejects.toMatchObject({
        code: 'ERR_JOB_CANCELLED',
      })
      expect(started).not.toContain(cancelled.id)
    })(),
)

test.each(['an outbox', 'a transaction', 'a transaction with a delay'])(
  'the cancellation and the signal for a job of %s follow it to a new partition',
  way =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('mail')
      const outbox = new HeldOutbox()
      const started: string[] = []
      const work = async (via: object) => {
        const opts = { ...via, group: groups[3], ...(way.endsWith('delay') && { delay: 5_000 }) }
        const cancelled = [await queue.add('cancelled', 1, opts)]
        cancelled.push(await queue.add('cancelled', 1, { ...opts, jobId: 'id', dedupFor: 0 }))
        const paid = await queue.add('paid', 1, opts)
        // These are copied first, which takes a while.
        await Promise.all(Array.from({ length: 1_500 }, (_, i) => queue.cancel(`-${i}`)))
        for (const { id } of cancelled) await queue.cancel(id)
        expect(await queue.signal(paid.id, 'paid', 7)).toBe(true)
        const grown = await world.client().queue('mail', { partitions: 4 })
        grown.worker(({ name }, { step }) => started.push(name) && step.waitForEvent('paid'))
        await outbox.relay(grown)
        return paid
      }
      const paid = await (way === 'an outbox'
        ? work({ db: outbox.db })
        : kafka.producer({ transactionalId: 't' }).transaction(each => work({ transaction: each })))
      expect(await paid.waitUntilFinished()).toBe(7)
      await world.until(async () => (await queue.getSummary()).counts.cancelled === 2)
      expect(started).not.toContain('cancelled')
    })(),
)

test(
  'kept signals have a limit, and one that has reached its job frees its room in all partitions',
  onStore(async (kafka, world) => {
    // Filling the room with signals would take seconds.
    using _ = {
      [Symbol.dispose]: method(StoreLeader.prototype, 'change', original => {
        return function <T>(this: StoreLeader, work: (store: StoreLeader['store']) => T) {
          this.store.meta.keptLength ??= 64 * 1024 * 1024 - 2_000
          return original.call(this, work) as T
        }
      }),
    }
    const queue = await kafka.queue('mail', { partitions: 2 })
    const outbox = new HeldOutbox()
    const value = 'x'.repeat(1_000)
    const { id } = await queue.add('job', 1, { db: outbox.db })
    await queue.signal(id, 'paid', value)
    const later = await queue.add('job', 1, { db: new HeldOutbox().db })
    await expect(queue.signal(later.id, 'paid', value)).rejects.toMatchObject({
      code: 'MESSAGE_TOO_LARGE',
      message: expect.stringContaining('50331648 bytes of signals'),
    })
    await outbox.relay(queue)
    await world.clock.sleep(1_000)
    expect(await queue.signal(later.id, 'paid', value)).toBe(true)
  }),
)

test(
  'a signal from within a transaction reaches a delayed job that is promoted',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    waitForPayment(queue)
    const job = await kafka.producer({ transactionalId: 't' }).transaction(async transaction => {
      const added = await queue.add('job', 1, { transaction, delay: hour })
      expect(await queue.signal(added.id, 'paid', 7)).toBe(true)
      return added
    })
    await world.until(() => queue.promote(job.id))
    expect(await job.waitUntilFinished()).toBe(7)
  }),
)

test(
  'a cancelled job of the outbox does not replace the job that was added after it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    const outbox = new HeldOutbox()
    await queue.add('old', 1, { db: outbox.db, jobId: 'a', dedupFor: 0 })
    await queue.cancel('a')
    await queue.add('new', 1, { jobId: 'a', dedupFor: 0, delay: hour })
    await outbox.relay(queue)
    await world.clock.sleep(1_000)
    expect(await queue.getJob('a')).toMatchObject({ name: 'new', state: 'delayed' })
  }),
)

test(
  'a cancellation or a signal does not reach a job that is added after it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    const outbox = new HeldOutbox()
    waitForPayment(queue)
    await queue.add('old', 1, { db: outbox.db, jobId: 'a' })
    const changes = [queue.cancel('a'), queue.cancel('b'), queue.signal('c', 'paid', 1)]
    for (const jobId of ['a', 'c']) await queue.add('new', 1, { db: outbox.db, jobId })
    expect(await Promise.all(changes)).toContain('requested')
    expect(await queue.signal('unknown', 'paid')).toBe(false)
    await queue.add('new', 1, { jobId: 'b' })
    await outbox.relay(queue)
    await world.clock.sleep(1_000)
    const jobs = (await listAll(queue)).map(({ id, name, state }) => `${id} ${name} ${state}`)
    expect(jobs.sort()).toEqual([
      'a new suspended',
      'a old cancelled',
      'b new suspended',
      'c new suspended',
    ])
  }),
)

test(
  'the jobs of a transaction and of a flow can be cancelled and signalled at once',
  onStore(async kafka => {
    const queue = await kafka.queue('mail', { partitions: 4 })
    const [cancelled, paid] = await kafka
      .producer({ transactionalId: 't' })
      .transaction(async transaction => {
        const first = await queue.add('job', 1, { transaction, jobId: 'id', dedupFor: 0 })
        const second = await queue.add('job', 1, { transaction })
        await queue.cancel(first.id)
        expect(await queue.signal(second.id, 'paid', 7)).toBe(true)
        return [first, second] as const
      })
    const { jobs } = await kafka.addFlow(
      groups.map(group => ({ ref: group, queue, data: 1, opts: { group } })),
    )
    const nodes = Object.values(jobs)
    expect(await Promise.all(nodes.map(({ id }) => queue.signal(id, 'paid', 8)))).not.toContain(
      false,
    )
    waitForPayment(queue)
    expect(await paid.waitUntilFinished()).toBe(7)
    for (const node of nodes) expect(await node.waitUntilFinished()).toBe(8)
    expect((await queue.getJob(cancelled.id))?.state).toBe('cancelled')
  }, 3),
)

test.each(['signal', 'cancel'] as const)(
  'an unfinished job whose id was used again is reached by %s',
  how =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('mail', { history: { age: 5_000 } })
      queue.worker(({ name }, { step }) => (name === 'first' ? step.waitForEvent('paid') : 0))
      await queue.add('first', 1, { jobId: 'id', dedupFor: 0 })
      await world.clock.sleep(2_000)
      expect((await queue.add('second', 2, { jobId: 'id', dedupFor: 1_000 })).duplicate).toBe(false)
      for (const ms of [1_000, 10_000]) {
        await world.clock.sleep(ms)
        expect(await queue.getJob('id')).toMatchObject({ name: 'first', state: 'suspended' })
      }
      expect(await queue[how]('id', 'paid')).toBeTruthy()
      await world.clock.sleep(1_000)
      const state = how === 'signal' ? 'completed' : 'cancelled'
      expect(await listAll(queue)).toMatchObject([{ name: 'first', state }])
    })(),
)

test.each([
  ['waits for its retry', 0, 0, false],
  ['is still running', 2_000, 0, false],
  ['waits for its retry in another partition', 0, 1, false],
  ['is still running in another partition', 2_000, 1, false],
  ['waits for its retry, and a transaction replaces it', 0, 0, true],
  ['waits for its retry in another partition than that of a transaction', 0, 1, true],
  ['is still running in another partition than that of a transaction', 2_000, 1, true],
])('a replaced job does not run after its successor if it %s', (_, runMs, group, isTransaction) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { partitions: 4 })
    const written: number[] = []
    const handler = async ({ data, attemptsMade }: { data: number; attemptsMade: number }) => {
      if (data === 2 || attemptsMade > 0) return written.push(data)
      await world.clock.sleep(runMs)
      throw new Error('broken')
    }
    queue.worker(handler, { concurrency: 2 })
    const opts = { jobId: 'id', dedupFor: 0, backoff: { type: 'fixed', delay: 5_000 } } as const
    await queue.add('save', 1, { ...opts, group: groups[0] })
    await world.clock.sleep(500)
    const second = { ...opts, group: groups[group] }
    const job = await (isTransaction
      ? kafka
          .producer({ transactionalId: 't' })
          .transaction(transaction => queue.add('save', 2, { ...second, transaction }))
      : queue.add('save', 2, second))
    expect(await job.waitUntilFinished()).toBe(1)
    await world.clock.sleep(20_000)
    expect(written).toEqual([2])
    await expectCounts(world, queue, {})
  })(),
)

test.each([1, 4])(
  'with %i partitions, the wait for a job that has left the history rejects promptly',
  partitions =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('mail', { partitions, history: { age: 1_000 } })
      const other = await kafka.queue('other')
      queue.worker(() => 1)
      const [plain, named] = [await queue.add('a', 1), await queue.add('a', 1, { jobId: 'id' })]
      await world.clock.sleep(5_000)
      const duplicate = await queue.add('a', 1, { jobId: 'id' })
      const options = { timeoutMs: 3_000 }
      for (const job of [plain, named, duplicate]) {
        await expect(job.waitUntilFinished(options)).rejects.toMatchObject(gone)
        await expect(queue.waitUntilFinished(job.id, options)).rejects.toMatchObject(gone)
      }
      const coming = await queue.add('a', 1, { db: new HeldOutbox().db })
      const timeout = { code: 'ERR_JOB_TIMEOUT' }
      for (const id of ['unknown', coming.id]) {
        await expect(queue.waitUntilFinished(id, options)).rejects.toMatchObject(timeout)
      }
      await expect(other.waitUntilFinished(plain.id, options)).rejects.toMatchObject(timeout)
    })(),
)
