// Job stores with several partitions, and with several clients that change them at once.

import { expect, test } from 'vitest'
import { maxPendingLength } from '../../../../packages/client/src/queue/common/limits.ts'
import { queueLink } from '../../../../packages/client/src/queue/definitions/definitions.ts'
import { expectCounts, jobs, listAll, onStore } from '../world.ts'

const groups = ['a', 'b', 'c', 'd', 'e', 'f']

test(
  'of the clients that add one id at once under different groups, one succeeds',
  onStore(async (kafka, world) => {
    const first = await kafka.queue('mail', { partitions: 4 })
    const queues = [first, ...(await Promise.all(groups.map(() => world.client().queue('mail'))))]
    const ids = Array.from({ length: 10 }, (_, i) => `id${i}`)
    const added = await Promise.all(
      queues.map((queue, i) =>
        queue.addBulk(
          ids.map(jobId => ({ name: 'job', data: 1, opts: { jobId, group: groups[i] } })),
        ),
      ),
    )
    const stored = added.flat().filter(({ duplicate }) => !duplicate)
    expect(stored.map(({ id }) => id).sort()).toEqual(ids)
    await expectCounts(world, first, { waiting: ids.length })
  }, 3),
)

test(
  'an id that is free again can be added under another group without a wait',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { partitions: 4 })
    const startMs = world.clock.monotonicMs()
    for (const group of groups) {
      expect((await queue.add('job', 1, { jobId: 'id', group })).duplicate).toBe(false)
      await queue.cancel('id')
    }
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(1_000)
  }),
)

test(
  'a steady flow of jobs with ids does not hold up a cancellation',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { partitions: 2 })
    const added = [queue.add('job', 0, { jobId: 'first', delay: 60_000 })]
    let answer: string | undefined
    void queue.cancel('first').then(each => {
      answer = each
    })
    while (answer === undefined && added.length < 2_000) {
      added.push(queue.add('job', 0, { jobId: `${added.length}` }))
      await world.clock.sleep(0.1)
    }
    expect(answer).toBe('removed')
    await Promise.all(added)
  }, 3),
)

test(
  'a client that does not know of new partitions keeps the jobs of a key together and in order',
  onStore(async (kafka, world) => {
    const stale = await kafka.queue<number>('mail', { ordered: true })
    const fresh = await world.client().queue<number>('mail', { partitions: 4 })
    const added = []
    for (let n = 0; n < 120; n++) {
      added.push(stale.add('job', n, { key: groups[n % 6] as string }))
      await world.clock.sleep(0.2)
    }
    await Promise.all(added)
    const started: number[][] = groups.map(() => [])
    const running = new Set<string | undefined>()
    let overlaps = 0
    fresh.worker(
      async ({ key, data }) => {
        overlaps += Number(running.has(key))
        running.add(key)
        started[data % 6]?.push(data)
        await world.clock.sleep(50)
        running.delete(key)
      },
      { concurrency: 20 },
    )
    await expectCounts(world, fresh, {})
    expect(overlaps).toBe(0)
    expect(started).toEqual(groups.map((_, i) => Array.from({ length: 20 }, (_, n) => 6 * n + i)))
  }, 3),
)

test(
  'a client that does not know of new partitions finds the ids in them',
  onStore(async (kafka, world) => {
    const stale = await kafka.queue('mail')
    const fresh = await world.client().queue('mail', { partitions: 4 })
    const named = groups.map(jobId => ({ name: 'job', data: 1, opts: { jobId } }))
    await fresh.addBulk(named)
    expect((await stale.addBulk(named)).filter(({ duplicate }) => !duplicate)).toEqual([])
    expect(await listAll(fresh)).toHaveLength(groups.length)
  }),
)

test(
  'clients that change different options of a group at once keep each other’s',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { partitions: 3 })
    const other = await world.client().queue('mail')
    await Promise.all(
      groups.flatMap(id => [
        queue.setGroup(id, { paused: true }),
        other.setGroup(id, { concurrency: 3 }),
      ]),
    )
    await queue.addBulk(groups.flatMap(group => jobs(1, { group })))
    expect((await queue.getGroups()).groups).toMatchObject(
      groups.map(id => ({ id, paused: true, concurrency: 3, heldBy: 'pause' })),
    )
  }, 3),
)

test(
  'the summary names no obstacle while some partition can start a job',
  onStore(async kafka => {
    const queue = await kafka.queue<number>('mail', { partitions: 3 })
    for (const id of groups) await queue.setGroup(id, { paused: true })
    await queue.addBulk(groups.flatMap(group => jobs(1, { group })))
    expect((await queue.getSummary()).heldBy).toBe('groups')
    await queue.setGroup('a', { paused: false })
    expect((await queue.getSummary()).heldBy).toBeUndefined()
  }),
)

test(
  'a concurrency below the number of partitions is refused, because it would be exceeded',
  onStore(async kafka => {
    const refusal = 'concurrency of 2 cannot be divided among 3 partitions'
    await expect(kafka.queue('mail', { partitions: 3, concurrency: 2 })).rejects.toThrow(refusal)
    await kafka.queue('mail', { partitions: 2, concurrency: 2 })
    await expect(kafka.queue('mail', { partitions: 3 })).rejects.toThrow(refusal)
    const admin = kafka.admin()
    const topicPartitions = [{ topic: 'mail', count: 3 }]
    await expect(admin.createPartitions({ topicPartitions })).rejects.toThrow(refusal)
    const queue = await kafka.queue('mail', { partitions: 3, concurrency: false })
    await expect(kafka.queue('mail', { concurrency: 2 })).rejects.toThrow(refusal)
    const resources = [
      { type: 'group', name: 'mail', configs: { 'klamm.concurrency': 2 } },
    ] as const
    await expect(admin.alterConfigs({ resources })).rejects.toThrow(refusal)
    expect(await queue.getSettings()).toMatchObject({ partitions: 3 })
  }),
)

test.each([1, 2])('a queue with %i partitions refuses calls while too much is unconfirmed', count =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', { partitions: count })
    const { operations } = queue[queueLink].store('')
    const used = maxPendingLength - 100_000
    operations.pendingLength = used
    const add = (n: number) => queue.add('job', 'x'.repeat(30_000), { jobId: `${n}` })
    const full = { code: 'ERR_BUFFER_FULL', retriable: true }
    await Promise.all([
      ...[1, 2, 3].map(add),
      expect(add(4)).rejects.toMatchObject(full),
      expect(queue.pause()).rejects.toMatchObject(full),
    ])
    await add(5)
    await expectCounts(world, queue, { waiting: 4 })
    await world.until(() => operations.pendingLength === used)
  })(),
)

test.each(['promote', 'remove', 'update'] as const)(
  '%s does not reach the job of a later add',
  op =>
    onStore(async kafka => {
      const queue = await kafka.queue('mail', { partitions: 4 })
      for (const jobId of groups) {
        const reminder = { jobId, dedupFor: 0, delay: 3_600_000 }
        // Without its successor, the first job takes a second request to reach.
        await queue.add('job', 1, { ...reminder, delay: 0 })
        await queue.add('job', 2, reminder)
        await queue.remove(jobId)
        await Promise.all([
          op === 'update' ? queue.update(jobId, { delay: 0 }) : queue[op](jobId),
          queue.add('job', 3, reminder),
        ])
      }
      const waiting = op === 'remove' ? 0 : groups.length
      expect(await queue.getJobCounts()).toMatchObject({ delayed: groups.length, waiting })
    }, 3)(),
)
