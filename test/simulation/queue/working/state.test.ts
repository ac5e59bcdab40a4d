// State per key, and `enqueue`.

import { bytes, type JobContext, json, type Kafka, type Queue } from '@klamm/client'
import { KafkaError } from '@klamm/protocol'
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { StoreLeader } from '../../../../packages/broker/src/jobs/serving/store-leader.ts'
import { queueLink } from '../../../../packages/client/src/queue/definitions/definitions.ts'
import { Leaders } from '../../../../packages/client/src/queue/store/leaders.ts'
import { Attempt } from '../../../../packages/client/src/queue/working/attempt.ts'
import { explain } from '../../../../packages/inspect/src/explain/explain.ts'
import { eventsOf, expectCounts, jobs, listAll, onKafka, onStore } from '../world.ts'

const options = { backoff: false, data: json<number>(), state: json<number>() } as const

function sum({ data }: { data: number }, { state }: JobContext<number>): number {
  state.set((state.value ?? 0) + data)
  return state.value as number
}

async function dataIn<Data>(queue: Queue<Data>): Promise<unknown[]> {
  return (await queue.getWaiting({ limit: 10_000 })).map(({ data }) => data)
}

async function errorOf(queue: Pick<Queue<number>, 'add'>, name: string, key?: string) {
  const job = await queue.add(name, 1, { key, attempts: 1 })
  return await job.waitUntilFinished().catch((error: Error) => error.message)
}

test(
  'each key has its own state, which a failed attempt does not change',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', { ...options, partitions: 3 })
    const mail = await kafka.queue<string>('mail')
    queue.worker((job, context) => {
      expectTypeOf(context.state.value).toEqualTypeOf<number | undefined>()
      context.enqueue(mail, 'total', `${job.key} ${sum(job, context)}`)
      if (job.attemptsMade === 0) throw new Error('once more')
      if (job.name === 'close') context.state.delete()
    })
    for (const key of ['a', 'b', 'a', 'c']) await queue.add('add', 2, { key })
    await queue.add('close', 0, { key: 'c' })
    await expectCounts(world, queue, {})
    await expectCounts(world, mail, { waiting: 5 })
    expectTypeOf(await queue.getState('a')).toEqualTypeOf<number | undefined>()
    expect(await Promise.all([...'abcd'].map(key => queue.getState(key)))).toEqual([
      4,
      2,
      undefined,
      undefined,
    ])
    expect((await dataIn(mail)).sort()).toEqual(['a 2', 'a 4', 'b 2', 'c 2', 'c 2'])
    expect(await queue.getSummary()).toMatchObject({ states: 2 })
    expect(await mail.getSummary()).not.toHaveProperty('states')
    expect(await queue.getSettings()).toMatchObject({ ordered: true })
  }),
)

test(
  'a job that is suspended and replayed changes its state and enqueues once',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', options)
    const mail = await kafka.queue('mail')
    let runs = 0
    queue.worker(async (job, context) => {
      runs += 1
      const total = sum(job, context)
      const message = { total }
      context.enqueue('mail', 'before', message)
      await context.step.sleep('nap', 100_000)
      message.total = await context.step.run('double', () => 2 * total)
      context.enqueue(mail, 'after', message)
    })
    await queue.addBulk([1, 2].map(data => ({ name: 'add', data, opts: { key: 'a' } })))
    await world.clock.sleep(60_000)
    expect([await queue.getState('a'), await dataIn(mail)]).toEqual([undefined, []])
    await world.clock.sleep(200_000)
    expect([await queue.getState('a'), runs]).toEqual([3, 4])
    expect(await dataIn(mail)).toEqual([1, 2, 3, 6].map(total => ({ total })))
  }),
)

test(
  'state expires after its ttl, but not between the runs of a job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', options)
    queue.worker(async ({ name, data }, { state, step }) => {
      const before = state.value
      if (name === 'set') state.set(data, { ttl: data || undefined })
      if (name === 'sleep') await step.sleep('nap', 100_000)
      return before ?? null
    })
    const run = async (name: string, key: string, data = 0) =>
      (await queue.add(name, data, { key })).waitUntilFinished({ timeoutMs: 3_600_000 })
    const ttls = { short: [60_000, 5_000], long: [5_000, 60_000], kept: [5_000, 0], held: [5_000] }
    for (const [key, each] of Object.entries(ttls)) for (const ms of each) await run('set', key, ms)
    const slept = run('sleep', 'held')
    const next = run('read', 'held')
    await world.clock.sleep(10_000)
    expect((await queue.getStates()).states).toMatchObject([
      { key: 'kept', value: 0, expiresAt: undefined },
      { key: 'long', value: 60_000, expiresAt: expect.any(Number) },
    ])
    expect([await slept, await next]).toEqual([5_000, null])
    expect(await queue.getSummary()).toMatchObject({ states: 1 })
  }),
)

test(
  'getStates pages through the keys with a prefix, in all partitions',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', { ...options, partitions: 3 })
    queue.worker(sum)
    const matching = ['a', 'a\n', 'a"', 'a~~', 'aé', 'a\uffee', 'a😀', 'a b']
    await queue.addBulk([...matching, 'b', 'A'].map(key => ({ name: 'a', data: 1, opts: { key } })))
    await expectCounts(world, queue, {})
    const keys: string[] = []
    let cursor: string | undefined
    do {
      const page = await queue.getStates({ prefix: 'a', limit: 3, cursor })
      keys.push(...page.states.map(({ key }) => key))
      cursor = page.cursor
    } while (cursor !== undefined)
    expect(keys.sort()).toEqual(matching.sort())
    const refuse = () => {
      throw new Error('no')
    }
    const state = { serialize: refuse, deserialize: refuse }
    const other = await kafka.queue('sums', { create: false, state })
    expect((await other.getStates({ prefix: 'b' })).states).toMatchObject([
      { key: 'b', valueError: 'the state of key b cannot be deserialized: no' },
    ])
    await expect(queue.getStates({ cursor: '?' })).rejects.toThrow('cursor must be')
    await expect(queue.getState('')).rejects.toThrow('key must be')
  }),
)

test(
  'records feed the state of their key from any partition, and from a committed transaction',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', { ...options, partitions: 3 })
    const seen = new Set<string | undefined>()
    queue.worker((job, context) => seen.add(job.key) && sum(job, context))
    const send = (key: string | Uint8Array, value: string) => ({
      topic: 'sums',
      messages: [0, 1, 2].map(partition => ({ key, value, partition })),
    })
    const keys = ['a', Uint8Array.of(0, 200), Uint8Array.of(0, 201), 'x'.repeat(257)]
    for (const key of keys) await kafka.producer().send(send(key, '1'))
    const producer = kafka.producer({ transactionalId: 't' })
    await producer.transaction(tx => tx.send(send('a', '10')))
    const aborted = producer.transaction(async tx => {
      await tx.send(send('a', '100'))
      throw new Error('abort')
    })
    await expect(aborted).rejects.toThrow('abort')
    await world.clock.sleep(5_000)
    const { states } = await queue.getStates()
    expect(Object.fromEntries(states.map(({ key, value }) => [key, value]))).toEqual({
      a: 33,
      'hex:00c8': 3,
      'hex:00c9': 3,
    })
    expect([...seen].sort()).toEqual(['a', 'hex:00c8', 'hex:00c9'])
    const dead = await queue.deadLetters.list()
    expect(dead.map(({ error }) => error)).toEqual(
      Array(3).fill(expect.stringContaining('a key with state may have 256')),
    )
  }),
)

test(
  'nothing moves a key away from its state, or applies a job twice',
  onStore(async kafka => {
    const queue = await kafka.queue('sums', options)
    queue.worker(sum)
    const job = await queue.add('add', 1, { key: 'a' })
    await job.waitUntilFinished()
    await expect(queue.retry(job.id)).rejects.toThrow('would change state or enqueue jobs twice')
    await expect(kafka.queue('sums', { partitions: 2 })).rejects.toThrow(
      'cannot get more partitions',
    )
    await expect(kafka.queue('sums', { ordered: false })).rejects.toThrow('needs klamm.ordered')
    await expect(kafka.queue('b', { ...options, ordered: false })).rejects.toThrow(
      'requires ordered',
    )
    expect(await queue.getState('a')).toBe(1)
  }),
)

test(
  'a job that was in another partition before the queue had state cannot split its key',
  onStore(async (kafka, world) => {
    const before = await kafka.queue('sums', { ordered: true, partitions: 2 })
    // Brokers put a job into the partition of its key, unless a request says otherwise.
    const job = { name: 'a', data: btoa('1'), rules: { group: 'a' } }
    for (const at of [0, 1]) {
      await before[queueLink]
        .store('')
        .operations.run(at, { op: 'add', job: { ...job, id: `${at}` } })
    }
    await world.clock.sleep(1_000)
    const queue = await kafka.queue('sums', options)
    queue.worker(sum)
    await expectCounts(world, queue, { dead: 1 })
    expect((await queue.deadLetters.list())[0]?.error).toContain('not in the partition of its key')
    expect((await queue.getStates()).states).toMatchObject([{ key: 'a', value: 1 }])
  }),
)

test(
  'a mistake fails the job with a clear error, and nothing of it is stored',
  onStore(async kafka => {
    const queue = await kafka.queue('sums', { data: json<number>(), state: json<unknown>() })
    const mail = await kafka.queue('mail')
    const gone = await kafka.queue('gone')
    await gone.delete()
    const large = 'x'.repeat(900_000)
    const mistakes: Record<string, (context: JobContext) => unknown> = {
      'the state of key a is 1800002 bytes': ({ state }) => state.set(large + large),
      'state.set needs a value': ({ state }) => state.set(undefined),
      'ttl must be': ({ state }) => state.set(1, { ttl: -1 }),
      'state.set is called inside the step s': ({ state, step }) =>
        step.run('s', () => state.set(1)),
      'enqueue is called inside the step s': ({ enqueue, step }) =>
        step.run('s', () => enqueue(mail, 'a', 1)),
      'invokes a job with its own key': ({ step }) => step.invoke('s', queue, 1, { key: 'a' }),
      'the limit of 1000 jobs': ({ enqueue }) => jobs(1_000).map(() => enqueue(mail, 'a', 1)),
      'the limit of 4194304 bytes': ({ enqueue }) => jobs(4).map(() => enqueue(mail, 'a', large)),
      'db is not an option of enqueue': ({ enqueue }) =>
        enqueue(mail, 'a', 1, { db: 'a' } as object),
      'key requires': ({ enqueue }) => enqueue(mail, 'a', 1, { key: 'a' }),
      'queue missing does not exist': ({ enqueue }) => enqueue('missing', 'a', 1),
      'the topic gone does not exist': ({ enqueue }) => enqueue(gone, 'a', 1),
    }
    queue.worker(({ name }, context) => {
      context.state.set('changed')
      context.enqueue(mail, 'first', 1)
      return mistakes[name]?.(context)
    })
    for (const name of Object.keys(mistakes))
      expect(await errorOf(queue, name, 'a')).toContain(name)
    expect(await errorOf(queue, 'keyless')).toContain('has no key, so it has no state')
    expect([(await queue.getStates()).states, await dataIn(mail)]).toEqual([[], []])
    mail.worker((_, { state }) => state.value)
    expect(await errorOf(mail, 'a')).toContain('state needs the queue option state')
  }),
)

test(
  'a call after the handler has returned is reported, and has no effect',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', { data: json<number>(), state: bytes() })
    const worker = queue.worker(({ data }, context) => {
      if (data === 1) context.state.set(new Uint8Array(0))
      void world.clock.sleep(10).then(() => context.state.delete())
    })
    const events = eventsOf(worker)
    await queue.addBulk(jobs(2, { key: 'a' }))
    await world.clock.sleep(1_000)
    expect(events.filter(event => event.includes('state.delete was called after'))).toHaveLength(2)
    expect(await queue.getState('a')).toHaveLength(0)
  }),
)

async function busyKey(kafka: Kafka, count: number) {
  const queue = await kafka.queue('sums', options)
  return { queue, added: await queue.addBulk(jobs(count, { key: 'a' })) }
}

test(
  'a busy key needs far fewer requests than jobs',
  onStore(async (kafka, world) => {
    const { queue } = await busyKey(kafka, 1_000)
    const send = vi.spyOn(Leaders.prototype, 'send')
    onTestFinished(() => send.mockRestore())
    const order: number[] = []
    queue.worker((job, context) => order.push(job.data) && sum(job, context))
    await world.clock.sleep(5_000)
    expect(send.mock.calls.length).toBeLessThan(100)
    expect(order).toEqual(jobs(1_000).map(({ data }) => data))
    expect(await queue.getState('a')).toBe(499_500)
  }),
)

test(
  'the jobs of a busy key keep their order and attempts around failures, refusals and steps',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('lists', { ...options, state: json<number[]>() })
    const gone = await kafka.queue('gone')
    await gone.delete()
    await queue.addBulk(jobs(120, { key: 'a', attempts: 2 }))
    queue.worker(async ({ data, attemptsMade }, { state, step, enqueue }) => {
      const list = [...(state.value ?? []), data]
      state.set(data % 10 === 1 ? await step.run('list', () => list) : list)
      if (data % 20 === 10) enqueue(gone, 'a', 1)
      if (data % 30 === 13 && attemptsMade === 0) throw new Error('once more')
      if (data === 55) await step.sleep('nap', 30_000)
    })
    await world.clock.sleep(60_000)
    const expected = jobs(120).map(({ data }) => data)
    expect(await queue.getState('a')).toEqual(expected.filter(data => data % 20 !== 10))
    const failed = (await listAll(queue)).filter(({ attemptsMade }) => attemptsMade > 0)
    expect(failed.map(({ data = 0 }) => data).sort((a, b) => a - b)).toEqual(
      expected.filter(data => data % 20 === 10 || data % 30 === 13),
    )
  }),
)

test(
  'a slow job does not keep the later ones of its key active',
  onStore(async (kafka, world) => {
    const { queue, added } = await busyKey(kafka, 100)
    queue.worker(async (job, context) => {
      if (job.data === 50) await world.clock.sleep(60_000, context.signal)
      return sum(job, context)
    })
    await expectCounts(world, queue, { active: 1, waiting: 49 })
    await queue.cancel(added[50]?.id as string)
    await expectCounts(world, queue, {})
    expect(await queue.getState('a')).toBe(4_950 - 50)
  }),
)

test(
  'a rate limit holds for the jobs of a busy key',
  onStore(async (kafka, world) => {
    const { queue } = await busyKey(kafka, 100)
    await kafka.queue('sums', { limiter: { max: 10, duration: 60_000 } })
    await world.clock.sleep(1_000)
    queue.worker(sum)
    await world.clock.sleep(30_000)
    expect(await queue.getState('a')).toBe(45)
  }),
)

test(
  'a retry does not let a saved step undo the later changes of its key',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', { ...options, attempts: 1 })
    let isBroken = true
    queue.worker(async ({ name, data }, { state, step }) => {
      const before = state.value ?? 0
      const total = name === 'saves' ? await step.run('sum', () => before + data) : before + data
      if (name === 'slow') await world.clock.sleep(1_000)
      else if (name !== 'add') await step.run('call', () => isBroken && Promise.reject(new Error()))
      state.set(total)
    })
    const add = (name: string, data: number, key: string) => queue.add(name, data, { key })
    const [changed, overtaken] = [await add('saves', 5, 'a'), await add('saves', 5, 'b')]
    await Promise.all([add('saves', 5, 'same'), add('calls', 1, 'a'), add('add', 100, 'a')])
    await expectCounts(world, queue, { dead: 4 })
    isBroken = false
    const problem = 'the state of its key has changed'
    await expect(queue.retry(changed.id)).rejects.toThrow(problem)
    await add('slow', 100, 'b')
    expect(await queue.deadLetters.redrive({ all: true })).toBe(3)
    await expectCounts(world, queue, { dead: 2 })
    const states = () => Promise.all(['a', 'b', 'same'].map(key => queue.getState(key)))
    expect(await states()).toEqual([101, 100, 5])
    await expect(overtaken.waitUntilFinished()).rejects.toThrow(problem)
    for (const { id } of [changed, overtaken]) await queue.retry(id, { from: 'sum' })
    await expectCounts(world, queue, {})
    expect(await states()).toEqual([106, 105, 5])
  }),
)

test(
  'a worker without the option state gets no jobs, and that shows',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', { ...options, partitions: 2 })
    expect(() => queue.batchWorker(() => {}, { size: 2 })).toThrow('a batch worker cannot')
    const events = eventsOf((await world.client().queue('sums')).worker(() => {}))
    const job = await queue.add('add', 1, { key: 'a' })
    await world.clock.sleep(60_000)
    expect(events).toEqual([expect.stringContaining('has state, so this worker gets no jobs')])
    expect(await queue.getSummary()).toMatchObject({ heldBy: 'state', counts: { waiting: 1 } })
    expect((await queue.getSummary()).stuck).toEqual({ reason: 'state', jobs: 1 })
    queue.worker(sum)
    expect(await job.waitUntilFinished()).toBe(1)
  }),
)

test(
  'a queue gets state and more partitions in one call',
  onStore(async kafka => {
    await kafka.queue('sums')
    const queue = await kafka.queue('sums', { ...options, partitions: 2 })
    expect(await queue.getSettings()).toMatchObject({ partitions: 2 })
    queue.worker(sum)
    expect(await (await queue.add('add', 1, { key: 'a' })).waitUntilFinished()).toBe(1)
  }),
)

test(
  'an enqueued job must fit the topic of its own queue',
  onStore(async (kafka, world) => {
    const [small, large] = [await kafka.queue('small'), await kafka.queue('large')]
    const configs = { 'max.message.bytes': 2_000 }
    await kafka.admin().alterConfigs({ resources: [{ type: 'topic', name: 'small', configs }] })
    await world.clock.sleep(1_000)
    const data = 'x'.repeat(3_000)
    small.worker((_, { enqueue }) => enqueue(large, 'back', data))
    large.worker(({ name }, { enqueue }) => name === 'back' && enqueue(small, 'a', data))
    await (await small.add('a', 1)).waitUntilFinished()
    await expectCounts(world, large, { dead: 1 })
    expect((await large.deadLetters.list())[0]?.error).toContain('of the topic small is 2000')
  }),
)

test(
  'a job uses no attempt because the end of the one before it was not confirmed',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('sums', options)
    await queue.addBulk(jobs(3, { key: 'a', attempts: 1 }))
    // The answer to a repeated outcome, once the history has dropped its job.
    const answer = vi.spyOn(Attempt.prototype, 'onAnswer')
    onTestFinished(() => answer.mockRestore())
    answer.mockImplementationOnce(function (this: Attempt<unknown, unknown>) {
      this.onAnswer('stale')
    })
    queue.worker(async (job, context) => {
      if (job.data === 1) await context.step.run('step', () => 1)
      sum(job, context)
    })
    await expectCounts(world, queue, {})
    expect(await queue.getState('a')).toBe(3)
  }),
)

test(
  'no job starts while too many enqueued jobs have not been delivered',
  onStore(async (kafka, world) => {
    const [queue, mail] = [await kafka.queue('sums'), await kafka.queue('mail')]
    await queue.addBulk(jobs(12))
    const { writeError } = StoreLeader.prototype
    const refusing = vi.spyOn(StoreLeader.prototype, 'writeError')
    onTestFinished(() => refusing.mockRestore())
    refusing.mockImplementation(function (this: StoreLeader, appender) {
      if (this.partition.topicName !== 'mail') return writeError.call(this, appender)
      return new KafkaError('NOT_ENOUGH_REPLICAS', 'unavailable')
    })
    const fanOut = (_: unknown, { enqueue }: JobContext) => {
      for (let i = 0; i < 1_000; i++) enqueue(mail, 'a', i)
    }
    queue.worker(fanOut, { concurrency: 1 })
    await world.clock.sleep(2_000)
    expect(await queue.getSummary()).toMatchObject({ heldBy: 'outbox', counts: { waiting: 2 } })
    await using core = kafka.core()
    const { diagnosis, others } = await explain(core, {
      kind: 'queue',
      name: 'sums',
      windowMs: 1_000,
    })
    expect([diagnosis, ...others].map(({ summary }) => summary).join()).toMatch('outbox is full')
    refusing.mockRestore()
    await expectCounts(world, mail, { waiting: 12_000 })
  }),
)

async function expectRefusals(kafka: Kafka, problem: string): Promise<void> {
  const refusal = { code: 'ERR_UNSUPPORTED_VERSION', message: expect.stringContaining(problem) }
  const queue = await kafka.queue('sums')
  await expect(kafka.queue('sums', options)).rejects.toMatchObject(refusal)
  await expect(queue.getState('a')).rejects.toMatchObject(refusal)
  await expect(queue.getStates()).rejects.toMatchObject(refusal)
  const other = await kafka.queue('sums', { create: false, state: json() })
  expect(() => other.worker(() => {})).toThrow(problem)
  queue.worker((_, { enqueue }) => Promise.try(() => enqueue(queue, 'a', 1)).catch(String))
  expect(await (await queue.add('a', 1)).waitUntilFinished()).toContain(problem)
}

test(
  'a queue on Apache Kafka refuses state and enqueue',
  onKafka(kafka => expectRefusals(kafka, 'needs a Klamm cluster')),
)
