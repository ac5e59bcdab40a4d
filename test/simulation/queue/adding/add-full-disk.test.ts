// A full store holds up adds and the changes of their jobs, but no other call.

import type { Simulation } from 'klamm/simulation'
import { expect, test, vi } from 'vitest'
import { Partition } from '../../../../packages/broker/src/partition/partition.ts'
import { maxPendingLength } from '../../../../packages/client/src/queue/common/limits.ts'
import { queueLink } from '../../../../packages/client/src/queue/definitions/definitions.ts'
import { expectCounts, jobs, listAll, onStore } from '../world.ts'

function fillDisk() {
  return vi
    .spyOn(Partition.prototype, 'diskRejection')
    .mockImplementation(appender => (appender === 'client' ? 'the disk is full' : undefined))
}

function soon<T>({ clock }: Simulation, call: Promise<T>): Promise<T | 'waits'> {
  return Promise.race([call, clock.sleep(2_000).then(() => 'waits' as const)])
}

test.for([1, 3])('other calls overtake adds, which keep their order (%d partitions)', partitions =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { partitions })
    const [first] = await queue.addBulk(jobs(4))
    using full = fillDisk()
    const add = (name: string, jobId?: string) => queue.add(name, 0, { group: 'g', jobId })
    const adds = [add('a'), add('b', 'b')]
    const cancelled = queue.cancel(first!.id)
    adds.push(add('c'))
    expect(await soon(world, cancelled)).toBe('requested')
    // A caller that has given up repeats its add.
    adds.push(add('again', 'b'))
    await world.clock.sleep(100)
    expect(await soon(world, queue.pause())).toBeUndefined()
    expect(await soon(world, queue.drain())).toBe(3)
    expect(await soon(world, queue.resume())).toBeUndefined()
    full.mockRestore()
    const added = await Promise.all(adds)
    expect(added.map(({ duplicate }) => duplicate)).toEqual([false, false, false, true])
    const names: string[] = []
    queue.worker(({ name }) => void names.push(name))
    await expectCounts(world, queue, {})
    expect(names).toEqual(['a', 'b', 'c'])
  })(),
)

test.for([1, 3])('the calls for one job keep their order (%d partitions)', partitions =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { partitions })
    await queue.add('old', 0, { jobId: 'replaced' })
    using full = fillDisk()
    const calls = Promise.all([
      ...['removed', 'updated', 'erased'].map(jobId => queue.add(jobId, 0, { jobId })),
      queue.remove('removed'),
      queue.update('updated', { data: 1 }),
      queue.erase({ id: 'erased' }),
      queue.remove('replaced'),
    ])
    await world.clock.sleep(3_000)
    const replacing = queue.add('new', 2, { jobId: 'replaced' })
    await world.clock.sleep(3_000)
    full.mockRestore()
    await Promise.all([calls, replacing])
    const left = (await listAll(queue)).map(({ name, data }) => `${name} ${data}`)
    expect(left.sort()).toEqual(['new 2', 'updated 1'])
  })(),
)

test(
  'a running job stores its steps and ends while an add, a flow and a tick wait',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    await queue.upsertJobScheduler('daily', { every: 86_400_000 })
    const job = await queue.add('job', 0)
    using full = fillDisk()
    const adds = Promise.all([
      queue.add('later', 0),
      kafka.addFlow([{ queue: 'q', ref: 'node', data: 0 }]),
      queue.runJobScheduler('daily'),
    ])
    queue.worker((_, { step }) => step.run('one', () => 1))
    expect(await soon(world, job.waitUntilFinished())).toBe(1)
    expect(await soon(world, adds)).toBe('waits')
    full.mockRestore()
    await adds
  }),
)

test(
  'the changes that wait behind an add have a limit, which is above that of adds',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('q')
    const { aside } = queue[queueLink].store('').operations
    using full = fillDisk()
    const added = queue.add('job', '', { jobId: 'job' })
    await world.until(() => aside.pendingLength > 0)
    // Stands for earlier changes, and leaves room for one more.
    const used = 3 * maxPendingLength - 10_000
    aside.pendingLength += used
    const refusal = { code: 'ERR_BUFFER_FULL', retriable: true }
    await expect(soon(world, queue.add('other', ''))).rejects.toMatchObject(refusal)
    const data = 'x'.repeat(10_000)
    const updated = queue.update('job', { data })
    expect(await soon(world, updated)).toBe('waits')
    const refused = queue.update('job', { data: 'refused' })
    await expect(soon(world, refused)).rejects.toMatchObject(refusal)
    full.mockRestore()
    await Promise.all([added, updated])
    expect(aside.pendingLength).toBe(used)
    expect((await queue.getJob('job'))?.data).toBe(data)
    await queue.update('job', { data: 'accepted' })
  }),
)
