// A cancellation or a removal frees an id, however its job has come in.

import type { Kafka, Queue } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { InboxFeed } from '../../../../packages/broker/src/jobs/inbox/inbox-feed.ts'
import { EarlyIds } from '../../../../packages/client/src/queue/adding/early-ids.ts'
import { listAll, onStore } from '../world.ts'

const hourMs = 3_600_000

/** The function resolves with whether `Q.later` has taken the record. */
function senderOf(kafka: Kafka) {
  const producer = kafka.producer()
  return async (key: string, data: number | null, more = {}): Promise<boolean> => {
    const headers = { 'klamm.dedup': `${hourMs}`, ...more }
    const value = data === null ? null : `${data}`
    return !(await producer.enqueue({ topic: 'q.later', key, value, headers })).isDropped
  }
}

test.for([1, 4])('a producer can use a freed id at once, with %i partitions', partitions =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { partitions })
    const send = senderOf(kafka)
    queue.worker(({ data }) => data)
    const frees = {
      cancel: (id: string) => queue.cancel(id),
      remove: (id: string) => queue.remove(id),
      drain: () => queue.drain({ states: ['delayed', 'completed'] }),
      tombstone: (id: string) => send(id, null),
    }
    for (const [how, free] of Object.entries(frees)) {
      for (const kind of ['due', 'delayed', 'named']) {
        const id = `${how} ${kind}`
        const named = kind === 'named' ? { 'klamm.id': id } : {}
        const at = kind === 'delayed' && {
          'klamm.at': `${Math.floor(world.clock.wallMs()) + hourMs}`,
        }
        expect(await send(id, 1, { ...named, ...at })).toBe(true)
        await world.clock.sleep(200)
        expect(await send(id, 2, named), id).toBe(false)
        await free(id)
        expect([await send(id, 3, named), await send(id, 4, named)], id).toEqual([true, false])
        expect(await queue.add('job', 5, { jobId: id, group: 'g' })).toMatchObject({
          duplicate: true,
        })
        await world.clock.sleep(200)
        expect(await queue.getJob(id), id).toMatchObject({ result: 3 })
      }
    }
  }, 3)(),
)

test(
  'a late tombstone frees the id for add, and leaves the job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const send = senderOf(kafka)
    await send('a', 1, { 'klamm.at': `${Math.floor(world.clock.wallMs()) + 500}` })
    await world.clock.sleep(2_000)
    expect(await send('a', null)).toBe(false)
    await queue.add('job', 2, { jobId: 'a' })
    expect(await queue.getJobCounts()).toMatchObject({ waiting: 2 })
  }),
)

test(
  'a record is not lost to a silent store, or to the clock of an earlier cancellation',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const send = senderOf(kafka)
    await send('a', 1)
    const aheadMs = Math.floor(world.clock.wallMs()) + 5_000
    using _clock = vi.spyOn(EarlyIds.prototype, 'changing').mockReturnValue(aheadMs)
    await queue.cancel('a')
    using _store = vi.spyOn(InboxFeed.prototype, 'usesOf').mockResolvedValueOnce(['unknown'])
    expect(await send('a', 2)).toBe(true)
    expect(await queue.getJob('a')).toMatchObject({ state: 'waiting', data: 2 })
  }),
)

test.for([1, 4])('a removal reaches an open transaction, with %i partitions', partitions =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { partitions })
    const other = await world.client().queue<number>('q')
    const producer = kafka.producer({ transactionalId: 't' })
    const reminder = { dedupFor: 0, delay: hourMs }
    const cases: [Queue<number>, object][] = [
      [queue, reminder],
      [other, reminder],
      [queue, {}],
      [queue, { delay: hourMs }],
      [queue, { ...reminder, group: 'g' }],
    ]
    for (const [i, [remover, options]] of cases.entries()) {
      const jobId = `j${i}`
      const add = (data: number, given: object, then?: () => Promise<boolean>) =>
        producer.transaction(async transaction => {
          await queue.add('job', data, { ...given, jobId, transaction })
          return await then?.()
        })
      await add(1, reminder)
      expect(await add(2, options, () => remover.remove(jobId))).toBe(true)
      await world.clock.sleep(500)
      expect(await listAll(queue), jobId).toEqual([])
      await add(3, reminder)
      await remover.remove(jobId)
      await add(4, options)
      await world.clock.sleep(500)
      expect(await queue.drain(), jobId).toBe(1)
    }
  })(),
)

test.for([1, 4])('a removal frees an id without history, with %i partitions', partitions =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { partitions, history: { count: 0 } })
    const runs: number[] = []
    queue.worker(({ data }) => void runs.push(data))
    for (const data of [1, 2, 3]) {
      if (data === 2) await queue.deadLetters.remove({ ids: ['a'] })
      if (data === 3) expect(await queue.remove('a')).toBe(false)
      await queue.add('job', data, { jobId: 'a' })
      await world.clock.sleep(15_000)
    }
    expect(runs).toEqual([1, 3])
  })(),
)
