// A redrive, a retry, a deploy or a rollback neither repeats nor discards finished work.

import { expect, test } from 'vitest'
import { expectCounts, onStore } from '../world.ts'

test(
  'a job keeps its version when a newer worker stores its steps',
  onStore(async kafka => {
    const [old, fresh] = [
      await kafka.queue('q', { version: 1 }),
      await kafka.queue('q', { version: 2 }),
    ]
    const charged: unknown[] = []
    fresh.worker(async ({ version }, { step }) => {
      await step.run(`charge ${version}`, () => charged.push(version))
      await step.sleep('wait', 5_000)
    })
    const job = await old.add('order', {})
    await job.waitUntilFinished()
    expect(charged).toEqual([1])
    expect(await old.getJob(job.id)).toMatchObject({ version: 1, minWorkerVersion: 2 })
  }),
)

for (const order of [
  'child first',
  'child first and removed',
  'parent first',
  'together',
  'with new data',
  'child removed',
]) {
  test(
    `a dead child and its parent are redriven, and the child runs once: ${order}`,
    onStore(async (kafka, { clock }) => {
      const parents = await kafka.queue('parents', { attempts: 1 })
      const children = await kafka.queue('children', { attempts: 1, partitions: 2 })
      let [isDown, runs] = [true, 0]
      children.worker(job => (isDown ? Promise.reject(new Error('down')) : `${job.data} ${++runs}`))
      parents.worker((job, { step }) => step.invoke('child', children, job.data))
      const { id } = await parents.add('parent', 'old')
      await expect(parents.waitUntilFinished(id)).rejects.toThrow('down')
      isDown = false
      const data = order === 'with new data' ? 'new' : 'old'
      await parents.update(id, { data })
      if (order === 'child removed') await children.drain({ states: ['dead'] })
      for (const queue of order.startsWith('child') ? [children, parents] : [parents, children]) {
        await queue.deadLetters.redrive({ all: true })
        if (order !== 'together') await clock.sleep(1_000)
        if (order.endsWith('removed')) await children.drain({ states: ['completed'] })
      }
      expect([await parents.waitUntilFinished(id), runs]).toEqual([`${data} 1`, 1])
    }),
  )
}

test(
  'nothing goes on after a compensation in a catch block',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const calls: string[] = []
    let isDown = true
    queue.worker(async (_, { step }) => {
      await step.run('reserve', () => calls.push('reserve'))
      try {
        await step.run(
          'charge',
          () => (isDown ? Promise.reject(new Error('down')) : calls.push('charge')),
          { attempts: 1 },
        )
      } catch (error) {
        await step.run('release', () => calls.push('release'))
        throw error
      }
    })
    for (const retry of [{ from: 'reserve' }, { force: true }]) {
      isDown = true
      const { id } = await queue.add('order', {})
      await expect(queue.waitUntilFinished(id)).rejects.toThrow('down')
      isDown = false
      await expect(queue.retry(id)).rejects.toThrow(/"release" ran after "charge".*option from/)
      expect(await queue.deadLetters.redrive({ all: true })).toBe(0)
      await queue.retry(id, retry)
      await queue.waitUntilFinished(id)
      expect(calls.splice(0)).toEqual([
        'reserve',
        'release',
        ...(retry.from ? ['reserve'] : []),
        'charge',
      ])
    }
  }),
)

test(
  'the redrive of a parent continues a child that has only sent an alert, and repeats no other',
  onStore(async kafka => {
    const [parents, children] = [
      await kafka.queue('parents'),
      await kafka.queue('children', { attempts: 1 }),
    ]
    let [isDown, charges] = [true, 0]
    parents.worker((job, { step }) => step.invoke(job.name, children))
    children.worker(async ({ name }, { step }) => {
      if (name !== 'nothing before') await step.run('charge', () => ++charges)
      const ship = () => (isDown ? Promise.reject(new Error('down')) : 'shipped')
      return step
        .run('ship', ship, name === 'does not stay' ? {} : { attempts: 1 })
        .catch(async error => {
          await step.run('alert', () => {})
          throw error
        })
    })
    const ends: unknown[] = []
    for (const name of ['nothing before', 'does not stay', 'may have compensated']) {
      isDown = true
      const { id } = await parents.add(name, {})
      await expect(parents.waitUntilFinished(id)).rejects.toThrow('down')
      isDown = false
      await parents.retry(id)
      ends.push(await parents.waitUntilFinished(id).catch(String))
    }
    expect([charges, ...ends]).toEqual([
      2,
      'shipped',
      'shipped',
      expect.stringContaining('option from'),
    ])
  }),
)

test(
  'a retry from a step keeps an unread signal, and forgets results deep in an interrupted step',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    let [calls, hangs] = [0, true]
    queue.worker(async (_, { step }) => {
      const value = await step.run('outer', async () => {
        await step.run('first', () => 0)
        return step.run('middle', async () => {
          const inner = await step.run('inner', () => ++calls)
          return hangs ? new Promise(() => {}) : inner
        })
      })
      return [value, await step.waitForEvent('paid', { timeout: 1_000 })]
    })
    const { id } = await queue.add('order', {})
    await queue.signal(id, 'paid', 12)
    await clock.sleep(1_000)
    await queue.cancel(id)
    hangs = false
    await queue.retry(id, { from: 'first' })
    expect(await queue.waitUntilFinished(id)).toEqual([2, 12])
  }),
)

test(
  'after a rollback, a job of the newer build stops neither its scheduler nor its debounced id',
  onStore(async (kafka, { clock }) => {
    const [old, bad] = [
      await kafka.queue('q', { version: 1 }),
      await kafka.queue('q', { version: 2 }),
    ]
    const debounced = { jobId: 'index', debounce: { wait: 100 } }
    const repeat = { every: 10_000, overlap: 'skip' } as const
    const worker = bad.worker((_, { step }) => step.sleep('wait', 30_000))
    await bad.add('index', 1, debounced)
    await bad.upsertJobScheduler('tick', repeat)
    await clock.sleep(11_000)
    await worker.close()
    const events = new Set<string>()
    old.worker(job => void events.add(job.name))
    await old.upsertJobScheduler('tick', repeat)
    await old.add('early', 2, debounced)
    await clock.sleep(60_000)
    await old.add('late', 3, debounced)
    await clock.sleep(1_000)
    expect([...events].sort()).toEqual(['early', 'late', 'tick'])
    expect((await old.getSummary()).stuck).toEqual({ reason: 'version', jobs: 2, jobId: 'index' })
  }),
)

test(
  'a completed child never counts as failed, however large the results are',
  onStore(async kafka => {
    const [parents, children] = [
      await kafka.queue<number>('parents'),
      await kafka.queue('children'),
    ]
    children.worker(() => 'x'.repeat(900_000), { concurrency: 20 })
    parents.worker(async ({ data }, { step }) => {
      const all = await Promise.allSettled(
        Array.from({ length: data }, (_, i) => step.invoke(`${i}`, children)),
      )
      return step.run('count', () => all.filter(({ status }) => status === 'fulfilled').length)
    })
    expect(await (await parents.add('some', 5)).waitUntilFinished()).toBe(5)
    await expect((await parents.add('many', 15)).waitUntilFinished()).rejects.toThrow(
      /has completed, but a job holds at most/,
    )
  }),
)

test(
  'of two keys that invoke each other, one gets an error that names the cycle',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('q', { ordered: true, partitions: 3 })
    queue.worker(async ({ name, data }, { step }) => {
      if (name === 'credit') return 'credited'
      await step.sleep('think', 1_000)
      const credit = step
        .invoke('credit', queue, '', { key: data })
        .catch((error: Error) => error.message)
      return name === 'race' ? Promise.race([credit, step.sleep('limit', 60_000)]) : credit
    })
    const both = async (name: string) => {
      const jobs = [
        await queue.add(name, 'b', { key: 'a' }),
        await queue.add('pay', 'a', { key: 'b' }),
      ]
      return (await Promise.all(jobs.map(job => job.waitUntilFinished()))).sort()
    }
    expect(await both('race')).toEqual(['credited', undefined])
    await expectCounts(world, queue, {})
    expect(await both('pay')).toEqual([
      'credited',
      expect.stringMatching(/deadlock: (.*waits for the key of job .* has invoked job){2}/),
    ])
  }),
)
