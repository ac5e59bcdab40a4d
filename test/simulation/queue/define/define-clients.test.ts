// A definition on several clients, on one of an older release, and when it is closed early.

import { Buffer } from 'node:buffer'
import { bytes, type Kafka, type Serde } from '@klamm/client'
import { linkOf } from '@klamm/client/internal'
import { defineQueue, typed } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { onStore } from '../world.ts'

const jobs = { a: { data: typed<number>() } }

function prefixing(key: string): Serde<unknown> {
  return {
    serialize: value => key + JSON.stringify(value),
    deserialize: data => JSON.parse(Buffer.from(data).toString().slice(key.length)),
  }
}

test(
  'a queue that is reached by name has the serializer of its definition on that client',
  onStore(async (client, world) => {
    const raw = await client.queue('people', { data: bytes() })
    const people = defineQueue('people', { client, jobs, serializer: prefixing('A') })
    defineQueue('people', { client: world.client(), jobs, serializer: prefixing('B') })
    await people.worker(job => job.data)
    const other = await client.queue('other')
    other.worker(async (job, { enqueue }) => {
      enqueue('people', 'a', 2)
      // A thread sends such a copy.
      enqueue(Object(structuredClone(linkOf(people.jobs.a)?.target)), 'a', 3)
      return Object.values(await job.dependencies())[0]?.result
    })
    const first = { ref: 'a', queue: 'people', name: 'a', data: 1 } as const
    const flow = await client.addFlow([first, { ref: 'b', queue: other, dependsOn: ['a'] }])
    expect(await flow.jobs.b.waitUntilFinished()).toBe(1)
    await world.clock.sleep(1_000)
    expect((await raw.getJobs()).jobs.map(job => `${job.data}`).sort()).toEqual(['A1', 'A2', 'A3'])
    const third = world.client()
    await expect(third.addFlow([first])).rejects.toThrow('different serializers')
    await third.addFlow([{ ref: 'a', queue: people.jobs.a, data: 1 }])
    expect(await (await third.addFlow([first])).jobs.a.waitUntilFinished()).toBe(1)
  }),
)

test(
  'close covers a worker that is still starting, but not a later one',
  onStore(async (client, { clock }) => {
    const queue = defineQueue('q', { client: () => clock.sleep(100).then(() => client), jobs })
    const early = queue.worker(() => 'early', { name: 'early' })
    await queue.close()
    const later = queue.worker(() => 'later')
    await expect((await early).waitUntilReady()).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await later
    expect(await (await queue.add('a', 1)).waitUntilFinished()).toBe('later')
    await queue.close()
    const opening = queue.worker(() => {})
    await clock.sleep(0)
    await queue.close()
    await expect((await opening).waitUntilReady()).rejects.toMatchObject({ code: 'ERR_CLOSED' })
  }),
)

/** Lacks the options and members that 0.5.0 lacks. */
function makeOlder(client: Kafka): void {
  const open = client.queue.bind(client)
  const queue = async (name: string, options: object) => {
    expect(options).not.toHaveProperty('build')
    const opened = await open(name, options)
    const start = opened.worker.bind(opened)
    return Object.assign(opened, {
      [Symbol.for('klamm.declareSchedulers')]: undefined,
      describeSettings: undefined,
      worker(...[handler, given]: Parameters<typeof start>) {
        expect(given).not.toHaveProperty('stopBetweenSteps')
        return Object.assign(start(handler, given), {
          [Symbol.for('klamm.handleOnly')]: undefined,
          [Symbol.for('klamm.whenLoaded')]: undefined,
        })
      },
    })
  }
  Object.assign(client, { queue })
}

test(
  'a client of 0.5.0 adds and runs jobs, and refuses newer features',
  onStore(async client => {
    makeOlder(client)
    const queue = defineQueue('q', { client, jobs })
    await queue.worker(job => job.data)
    expect(await (await queue.add('a', 1)).waitUntilFinished()).toBe(1)
    const secret = defineQueue('secret', { client, jobs, serializer: prefixing('A') })
    const schedulers = { s: { job: 'a', every: 1_000, data: 1 } } as const
    for (const use of [
      () => queue.describeSettings(),
      () => queue.worker(() => {}, { stopBetweenSteps: true }),
      () => queue.worker('/handlers.js'),
      () => queue.batchWorker(() => {}, { size: 2 }),
      () => secret.add('a', 1),
      () => Object(linkOf(secret.jobs.a)).checkData(1),
      () => defineQueue('timed', { client, jobs, schedulers }).open(),
    ])
      await expect(use()).rejects.toThrow('needs Klamm 0.6.0')
  }),
)

test(
  'the job of a 0.5.0 definition can be invoked, enqueued and added in a flow',
  onStore(async client => {
    const older = defineQueue('older', { client, jobs })
    Object.assign(Object(linkOf(older.jobs.a)), { optionsFor: undefined })
    await older.worker((job, { step, enqueue }) => {
      if (job.data > 0) return job.data
      enqueue(older.jobs.a, 1)
      return step.invoke('a', older.jobs.a, 2)
    })
    const flow = await client.addFlow([{ ref: 'a', queue: older.jobs.a, data: 0 }])
    expect(await flow.jobs.a.waitUntilFinished()).toBe(2)
  }),
)
