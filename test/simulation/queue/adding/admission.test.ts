import type { JobOptions, Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { HeldOutbox } from '../../jobs/held-outbox.ts'
import { expectCounts, inWorld, listAll, onStore } from '../world.ts'

/** A producer with a partitioner of its own. */
function producerOf(kafka: Kafka) {
  const producer = kafka.producer()
  return (data: unknown, headers: Record<string, string | Buffer>, partition = 0, key?: string) =>
    producer.send({
      topic: 'q',
      messages: [{ value: JSON.stringify(data), headers, partition, key: key ?? null }],
    })
}

const options = (given: object) => ({ 'klamm.options': JSON.stringify(given) })

test(
  'the jobs of a key keep their order when add and a foreign partitioner take turns',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { ordered: true, partitions: 3 })
    const send = producerOf(kafka)
    const keys = [...'abcd']
    for (const key of keys) {
      for (let i = 0; i < 8; i += 2) {
        await send(i, i % 4 ? options({ jobId: key + i }) : {}, i % 3, key)
        await queue.add('a', i + 1, { key })
      }
    }
    const ran: Record<string, string> = {}
    queue.worker(({ key = '', data }) => {
      ran[key] = (ran[key] ?? '') + data
    })
    await expectCounts(world, queue, {})
    expect(ran).toEqual(Object.fromEntries(keys.map(key => [key, '01234567'])))
  }, 3),
)

test(
  'records and adds that race with one id under different groups make one job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { partitions: 4 })
    const send = producerOf(world.client())
    const ids = [...'123456']
    for (const jobId of ids) {
      const records = [...'abcd'].map((group, i) => send(1, options({ jobId, group }), i))
      await Promise.all([...records, queue.add('a', 1, { jobId, group: jobId })])
      await send(1, { 'klamm.id': jobId, 'klamm.dedup': '1000' })
    }
    await world.clock.sleep(10_000)
    expect((await listAll(queue)).map(({ id }) => id).sort()).toEqual(ids)
  }, 3),
)

test(
  'steps get the result of the job that runs in place of theirs',
  onStore(async kafka => {
    const children = await kafka.queue<number, number>('q', { partitions: 3 })
    const parents = await kafka.queue<[number, JobOptions], number>('parents')
    const ran: number[] = []
    children.worker(({ data }) => ran.push(data) && data)
    parents.worker(({ data }, { step }) => step.invoke('child', children, ...data))
    const invoke = async (...data: [number, JobOptions]) =>
      (await parents.add('a', data)).waitUntilFinished()
    const debounced = [1, 2, 3].map(n => invoke(n, { jobId: 'd', debounce: { wait: 5_000 } }))
    expect(await Promise.all(debounced)).toEqual([3, 3, 3])
    await children.add('a', 4, { jobId: 'once', delay: 5_000 })
    const duplicates = () => [...'abc'].map(group => invoke(5, { jobId: 'once', group }))
    expect(await Promise.all(duplicates())).toEqual([4, 4, 4])
    expect(await Promise.all(duplicates())).toEqual([4, 4, 4])
    expect(ran).toEqual([3, 4])
  }),
)

test(
  'a flow with chosen ids runs once, and another flow can depend on its jobs',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { partitions: 3 })
    const add = (last: string) =>
      kafka.addFlow([
        { ref: 'first', queue, opts: { jobId: 'first' } },
        { ref: 'last', queue, dependsOn: ['first'], opts: { jobId: last } },
      ])
    const flows = [await add('x'), await add('x'), await add('y')]
    const ran: string[] = []
    queue.worker(async job => ran.push(job.id) && ((await job.dependencies()).first?.result ?? 7))
    for (const { jobs } of flows) expect(await jobs.last.waitUntilFinished()).toBe(7)
    expect(await (await add('z')).jobs.last.waitUntilFinished()).toBe(7)
    expect(ran.sort()).toEqual(['first', 'x', 'y', 'z'])
  }),
)

test(
  'a job replaces one that is still in the outbox',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('q', { partitions: 3 })
    const outbox = new HeldOutbox()
    for (const group of 'abcd') {
      const opts = { jobId: group, dedupFor: 0, delay: 60_000 }
      await queue.add('a', 'old', { ...opts, group: 'a', db: outbox.db })
      await queue.add('a', 'new', { ...opts, group })
    }
    await outbox.relay(queue)
    await expectCounts(world, queue, { delayed: 4 })
    expect((await listAll(queue)).map(({ data }) => data)).toEqual(Array(4).fill('new'))
    await queue.remove('a')
    expect(await queue.signal('a', 'paid')).toBe(false)
  }),
)

test(
  'every way in gives a job its headers',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const headers = { ce_type: 'größe', ['__proto__']: '' }
    const named = (jobId: string) => ({ jobId, headers })
    const outbox = new HeldOutbox()
    await queue.add('a', 1, named('add'))
    await queue.add('a', 1, { ...named('db'), db: outbox.db })
    await outbox.relay(queue)
    await kafka.producer({ transactionalId: 't' }).transaction(async transaction => {
      await queue.add('a', 1, { ...named('due'), transaction })
      await queue.add('a', 1, { ...named('later'), debounce: { wait: 10 }, transaction })
    })
    await kafka.addFlow([{ ref: 'a', queue, opts: named('flow') }])
    await producerOf(kafka)(1, { ...headers, ...options({ priority: 1 }) })
    await queue.upsertJobScheduler('s', { every: 1_000, overlap: 'skip' }, { opts: { headers } })
    await world.clock.sleep(2_000)
    await queue.removeJobScheduler('s')
    const other = await kafka.queue('other')
    other.worker(async (_, { enqueue, step }) => {
      await step.invoke('a', queue, 1, named('invoke')).catch(() => {})
      enqueue(queue, 'a', 1, { ...named('enqueue'), debounce: { wait: 10 } })
    })
    await other.add('a', 1)
    const seen: unknown[] = []
    queue.worker(job => Promise.reject(new Error(`${seen.push(job.headers)}`)))
    await expectCounts(world, queue, { dead: 9 })
    const listed = [...(await queue.deadLetters.list()), await queue.getJob('add')]
    expect([...seen, ...listed.map(job => job?.headers)]).toEqual(Array(19).fill(headers))
  }),
)

test(
  'a handler gets the headers of a record, and invalid headers are refused',
  inWorld(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const seen: unknown[] = []
    await queue.add('a', 1)
    await producerOf(kafka)(1, { ce_type: 'paid' })
    queue.worker(job => void seen.push(job.headers))
    await expectCounts(world, queue, {})
    expect(seen).toEqual([{}, { ce_type: 'paid' }])
    for (const [headers, message] of [
      [new Map(), 'a plain object'],
      [{ a: 1 }, "the header 'a' must be a string"],
      [{ 'klamm.id': 'a' }, "do not start with 'klamm.'"],
      [{ a: 'x'.repeat(65_536) }, 'got 1 with 65537 bytes'],
    ] as [never, string][]) {
      await expect(queue.add('a', 1, { headers })).rejects.toThrow(message)
    }
  }),
)

test(
  'an erasure finds the dead letter of a record with wrong options',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { partitions: 2 })
    const send = producerOf(kafka)
    for (const given of [{ group: 'acme' }, { jobId: 'x' }, {}])
      await send(1, options({ ...given, atempts: 3 }))
    await send(1, { 'klamm.id': 'x', 'klamm.options': '{' })
    await expectCounts(world, queue, { dead: 4 })
    expect(await queue.erase({ group: 'acme' })).toMatchObject({ jobs: 1 })
    expect(await queue.erase({ id: 'x' })).toMatchObject({ jobs: 2 })
  }),
)

test(
  'ids that are not UTF-8 are not taken for duplicates, and null is no options',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const send = producerOf(kafka)
    for (const id of 'éè') {
      await send(1, { 'klamm.options': Buffer.from(`{"jobId":"${id}"}`, 'latin1') })
      await send(1, { 'klamm.id': Buffer.from(id, 'latin1'), 'klamm.dedup': 'finished' })
    }
    await send(1, { 'klamm.options': 'null' })
    await expectCounts(world, queue, { dead: 2, waiting: 3 })
  }),
)
