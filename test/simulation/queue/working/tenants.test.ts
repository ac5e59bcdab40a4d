// Groups: their turns, their limits and their pauses.

import type { GroupInfo } from '@klamm/client'
import { expect, test } from 'vitest'
import { expectCounts, jobs, onStore } from '../world.ts'

test(
  'groups take turns, so a large one delays another by one job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    await queue.addBulk([
      ...jobs(1_000, { group: 'large' }),
      ...jobs(2, { group: 'small' }),
      ...jobs(1),
    ])
    const seen: unknown[] = []
    queue.worker(({ group }) => void seen.push(group))
    await world.until(() => seen.length > 6)
    expect(seen.slice(0, 7)).toEqual([
      'large',
      'small',
      undefined,
      'large',
      'small',
      'large',
      'large',
    ])
  }),
)

test(
  'each group has the limits of the queue, unless setGroup gives it others',
  onStore(async (kafka, world) => {
    const groups = { concurrency: 2, limiter: false } as const
    const queue = await kafka.queue<number>('mail', { groups, partitions: 2 })
    expect(await queue.getSettings()).toMatchObject({ groups })
    const limiter = { max: 1, duration: 3_600_000 }
    await Promise.all([
      queue.setGroup('free', { concurrency: false }),
      queue.setGroup('paused', { concurrency: 3 }),
      queue.setGroup('paused', { paused: true }),
      queue.setGroup('slow', { limiter }),
    ])
    await queue.addBulk(['free', 'paused', 'plain', 'slow'].flatMap(group => jobs(5, { group })))
    const worker = queue.worker(() => world.clock.sleep(600_000), { concurrency: 50 })
    await expectCounts(world, queue, { active: 8, waiting: 12 })
    expect((await queue.getGroups()).groups).toEqual([
      { id: 'free', waiting: 0, active: 5, concurrency: false, paused: false },
      { id: 'paused', waiting: 5, active: 0, concurrency: 3, paused: true, heldBy: 'pause' },
      { id: 'plain', waiting: 3, active: 2, paused: false, heldBy: 'concurrency' },
      { id: 'slow', waiting: 4, active: 1, limiter, paused: false, heldBy: 'rate' },
    ])
    await queue.setGroup('paused', { paused: false })
    await queue.setGroup('slow', { limiter: null })
    await expectCounts(world, queue, { active: 12, waiting: 8 })
    expect((await queue.getGroups({ id: 'paused' })).groups).toMatchObject([{ active: 3 }])
    await worker.close({ timeoutMs: 0 })
  }),
)

test(
  'getGroups pages through the groups of all partitions, each once',
  onStore(async kafka => {
    const queue = await kafka.queue<number>('mail', { partitions: 3 })
    const ids = Array.from({ length: 25 }, (_, i) =>
      `tenant${' "ö😀\uffff'[i % 6] ?? ''}${i}`.toWellFormed(),
    )
    await queue.addBulk(ids.flatMap(group => jobs(2, { group })))
    for (const id of ids.slice(0, 15)) await queue.setGroup(id, { concurrency: 1 })
    const all: GroupInfo[] = []
    let cursor: string | undefined
    do {
      const page = await queue.getGroups({ limit: 4, cursor })
      all.push(...page.groups)
      cursor = page.cursor
    } while (cursor !== undefined)
    expect(all.map(({ id, waiting }) => `${id} ${waiting}`).sort()).toEqual(
      ids.map(id => `${id} 2`).sort(),
    )
  }),
)

test.each([
  { workers: 1, concurrency: 1, handlerMs: 10 },
  { workers: 1, concurrency: 8, handlerMs: 0 },
  { workers: 3, concurrency: 4, handlerMs: 50 },
])('nine tenants in four partitions get about equal turns: %o', ({ workers, ...each }) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { partitions: 4 })
    const turns = new Map(Array.from({ length: 9 }, (_, i) => [`tenant-${i}`, 0]))
    for (const group of turns.keys()) await queue.addBulk(jobs(120, { group }))
    let total = 0
    for (let i = 0; i < workers; i++) {
      queue.worker(
        async ({ group = '' }) => {
          if (total++ < 360) turns.set(group, (turns.get(group) ?? 0) + 1)
          if (each.handlerMs > 0) await world.clock.sleep(each.handlerMs)
        },
        { concurrency: each.concurrency },
      )
    }
    await world.until(() => total >= 360)
    expect([...turns].filter(([, count]) => Math.abs(count - 40) > 6)).toEqual([])
  }, 3)(),
)
