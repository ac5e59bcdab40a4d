// A definition on several clients, on one of another release, and when it is closed early.

import { Buffer } from 'node:buffer'
import { bytes, type Serde } from '@klamm/client'
import { linkOf } from '@klamm/client/internal'
import { defineQueue, defineTopic, typed } from '@klamm/client/queue'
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

test.for([
  ['0.1.0', 'Klamm 0.1.0'],
  [undefined, 'an earlier release'],
] as const)('a definition refuses a client whose release is %s', ([release, text]) =>
  onStore(async client => {
    const origin = { ...client.origin(), release }
    Object.assign(client, { origin: () => origin })
    const queue = defineQueue('q', { client, jobs })
    const topic = defineTopic('t', { client, events: { a: typed<number>() } })
    const problem = `its client is from ${text}; install only one version`
    await expect(queue.add('a', 1)).rejects.toThrow(problem)
    await expect(queue.worker(() => {})).rejects.toThrow(problem)
    await expect(topic.publish('a', 1)).rejects.toThrow(problem)
    expect(await client.listQueues()).toEqual([])
  })(),
)
