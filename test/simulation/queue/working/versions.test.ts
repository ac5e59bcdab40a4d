import { json, type Queue } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { Rows } from '../../../../packages/broker/src/jobs/table/core/rows.ts'
import { eventsOf, expectCounts, jobs, onKafka, onStore } from '../world.ts'

const [before, after] = [z.object({ name: z.string() }), z.object({ first: z.string() })]

test(
  'a job waits for a worker of its version, holds up no other, and says so',
  onStore(async (kafka, world) => {
    const old = await kafka.queue('q', { version: 6, data: json(before) })
    const fresh = await kafka.queue('q', { version: 7, data: json(z.union([before, after])) })
    const events = eventsOf(old.worker(() => {}))
    const { id } = await fresh.add('new', { first: 'Ada' }, { priority: 'high' })
    await fresh.cancel((await fresh.add('cancelled', { first: 'Eve' })).id)
    await (await old.add('old', { name: 'Bob' })).waitUntilFinished()
    await world.clock.sleep(60_000)
    expect(events).toEqual(['completed old'])
    const held = { state: 'waiting', version: 7, heldBy: 'version', attemptsMade: 0 }
    expect(await old.getJob(id)).toMatchObject(held)
    expect(await old.getSummary()).toMatchObject({
      ...{ heldBy: 'version', tooNew: { jobs: 1, version: 7 } },
      workers: [{ version: 6 }],
    })
    expect((await old.getGroups()).groups).toMatchObject([{ heldBy: 'version' }])
    const later = eventsOf(fresh.worker(({ version }) => version))
    expect(await fresh.waitUntilFinished(id)).toBe(7)
    expect(await old.getSummary()).not.toHaveProperty('tooNew')
    expect(later).toContain('cancelled cancelled')
  }),
)

test.each([
  ['in one list', false, () => ({})],
  ['of as many tenants', false, (i: number) => ({ group: `${i}` })],
  ['of as many keys', true, (i: number) => ({ key: `${i}` })],
])('the work for a job does not grow with the newer jobs %s', (_, ordered, optsOf) =>
  onStore(async kafka => {
    const old = await kafka.queue('q', { ordered })
    const fresh = await kafka.queue('q', { version: 1 })
    const count = 600
    await fresh.addBulk(jobs(count).map((job, i) => ({ ...job, opts: optsOf(i) })))
    // It is connected, but takes nothing.
    await fresh.worker(() => new Promise(() => {})).pause()
    using scans = vi.spyOn(Rows.prototype, 'under')
    old.worker(() => 'ran')
    expect(await (await old.add('old', 1, optsOf(-1))).waitUntilFinished()).toBe('ran')
    const rows = scans.mock.results.reduce((sum, { value }) => sum + value.length, 0)
    expect(rows).toBeLessThan(100)
  })(),
)

test(
  'a worker takes the jobs up to its version by priority and age, and a key is not overtaken',
  onStore(async (kafka, world) => {
    for (const ordered of [false, true]) {
      const open = (version?: number) => kafka.queue(`${ordered}`, { version, ordered })
      const [none, one, two] = [await open(), await open(1), await open(2)]
      const opts = ordered ? { key: 'k' } : {}
      for (const [i, queue] of [one, none, two, one, none].entries())
        await queue.add(`${i}`, i, opts)
      await one.add('5', 5, ordered ? { key: 'other' } : { priority: -1 })
      const ran: unknown[] = []
      one.worker(({ data }) => ran.push(data))
      await expectCounts(world, one, { waiting: ordered ? 3 : 1 })
      expect(ran).toEqual(ordered ? [0, 5, 1] : [5, 0, 1, 3, 4])
      two.worker(({ data }) => ran.push(data))
      await expectCounts(world, one, {})
      expect(ran.slice(ordered ? 3 : 5)).toEqual(ordered ? [2, 3, 4] : [2])
    }
  }),
)

test(
  'a stored step or new data raises a job to that version, and a failed step does not',
  onStore(async (kafka, world) => {
    const old = await kafka.queue('q', { version: 6, backoff: { type: 'fixed', delay: 60_000 } })
    const fresh = await kafka.queue('q', { version: 7 })
    const names = ['saves', 'waits', 'fails']
    const added = await old.addBulk(names.map(name => ({ name, data: 1 })))
    const worker = fresh.worker(async ({ name }, { step }) => {
      if (name === 'waits') await step.sleep('a', 60_000)
      await step.run('b', () => (name === 'saves' ? 1 : Promise.reject(new Error('no'))))
      throw new Error('no')
    })
    await world.clock.sleep(2_000)
    await worker.close()
    const [updated, kept] = [await old.add('a', 1), await old.add('a', 1)]
    await fresh.update(updated.id, { data: 2 })
    await old.update(updated.id, { data: 3 })
    await fresh.update(kept.id, { priority: 1 })
    const found = await Promise.all([...added, updated, kept].map(({ id }) => old.getJob(id)))
    expect(found.map(job => job?.minWorkerVersion ?? job?.version)).toEqual([7, 7, 6, 7, 6])
    expect(found.map(job => job?.version)).toEqual([6, 6, 6, 7, 6])
  }),
)

test(
  'every way of adding gives a job the version of its queue object',
  onStore(async (kafka, world) => {
    const queue: Queue = await kafka.queue('q', { version: 3 })
    const parents = await kafka.queue('parents')
    parents.worker((_, { step }) => step.invoke('invoked', 'q', 1))
    await parents.add('a', 1)
    await kafka.addFlow([{ ref: 'flow', queue, data: 1 }])
    await queue.upsertJobScheduler('tick', { every: 10_000, overlap: 'skip' })
    const producer = kafka.producer({ transactionalId: 't' })
    await producer.transaction(async transaction => {
      await queue.add('transaction', 1, { transaction })
      await queue.add('delayed', 1, { transaction, delay: 100 })
      const messages = [
        { value: '1', headers: { 'klamm.name': 'plain' } },
        { value: '1', headers: { 'klamm.name': 'header', 'klamm.rules': '{"version":9}' } },
      ]
      await transaction.send({ topic: 'q', messages })
    })
    await world.clock.sleep(15_000)
    const found = (await queue.getJobs()).jobs.map(({ name, version }) => [name, version])
    expect(Object.fromEntries(found)).toEqual({
      ...{ invoked: 3, flow: 3, tick: 3, transaction: 3, delayed: 3 },
      ...{ plain: undefined, header: 9 },
    })
    const values: unknown[] = []
    const consumer = kafka.shareConsumer({ groupId: 'q', topics: ['q'] })
    void consumer.run({ eachMessage: async message => void values.push(message) })
    await expectCounts(world, queue, { waiting: 6 })
    expect(values).toHaveLength(1)
  }),
)

test(
  'a key whose state a newer worker has set waits for that version',
  onStore(async (kafka, world) => {
    const open = (version: number) => kafka.queue('q', { version, ordered: true, state: json() })
    const [old, fresh] = [await open(1), await open(2)]
    const add = (name: string, key: string) => old.add(name, 1, { key })
    const first = await add('first', 'k')
    const worker = fresh.worker(async (_, { state }) => {
      state.set('new')
      worker.pause()
      await add('early', 'k')
    })
    await first.waitUntilFinished()
    await worker.close()
    await Promise.all([add('late', 'k'), add('other', 'o')])
    const events = eventsOf(old.worker(() => {}))
    await world.clock.sleep(5_000)
    expect(events).toEqual(['completed other'])
    expect(await old.getSummary()).toMatchObject({ tooNew: { jobs: 2, version: 2 } })
    fresh.worker(() => {})
    await expectCounts(world, old, {})
  }),
)

test(
  'a key that waits for the version of its state says so after its first job has left',
  onStore(async (kafka, world) => {
    const open = (version: number) => kafka.queue('q', { version, ordered: true, state: json() })
    const [old, fresh] = [await open(1), await open(2)]
    const worker = fresh.worker(async (_, { state }) => {
      state.set('new')
      worker.pause()
      for (const jobId of 'abcd') await old.add('a', 1, { key: 'k', jobId })
    })
    await (await old.add('first', 1, { key: 'k' })).waitUntilFinished()
    await worker.close()
    old.worker(() => {})
    await world.clock.sleep(2_000)
    for (const leave of [
      () => old.remove('a'),
      () => old.cancel('b'),
      () => old.update('c', { delay: 60_000 }),
    ]) {
      await leave()
      expect(await old.getSummary()).toMatchObject({ tooNew: { jobs: 1, version: 2 } })
    }
  }),
)

test(
  'a version must be an integer from 1',
  onStore(async kafka => {
    for (const version of [0, -1, 1.5, '7', Number.NaN, 2 ** 48, null]) {
      const opening = kafka.queue('q', { version: version as number })
      await expect(opening).rejects.toThrow(/^version must be an integer/)
    }
    const queue = await kafka.queue('q')
    await expect(queue.add('a', 1, { version: 1 } as object)).rejects.toThrow(
      'set it for the queue',
    )
  }),
)

test(
  'a queue on Apache Kafka refuses versions, debouncing and a retry from a step',
  onKafka(async kafka => {
    const queue = await kafka.queue('q')
    for (const call of [
      () => kafka.queue('q', { version: 1 }),
      () => queue.add('a', 1, { jobId: 'a', debounce: { wait: 1 } }),
      () => queue.retry('a', { from: 'a' }),
    ]) {
      await expect(call()).rejects.toThrow('needs a Klamm cluster')
    }
  }),
)
