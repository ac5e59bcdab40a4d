// What only a queue on Apache Kafka does in the client: cancellations, results and dead letters.

import { UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { queueLink } from '../../../packages/client/src/queue/definitions/definitions.ts'
import { aborted, eventsOf, expectCounts, jobs, onKafka } from './world.ts'

test(
  'waiting and running jobs are cancelled from another process, and a finished one is not',
  onKafka(async (kafka, world) => {
    const [queue, other] = [await kafka.queue('mail'), await world.client().queue('mail')]
    const added = await queue.addBulk(
      ['done', 'running', 'waiting'].map(name => ({ name, data: 1 })),
    )
    const started: string[] = []
    const worker = queue.worker(async ({ name }, { signal }) => {
      started.push(name)
      if (name === 'running') throw await aborted(signal)
      return name
    })
    const events = eventsOf(worker)
    await world.until(() => started.length === 2)
    for (const { id } of added.toReversed()) expect(await other.cancel(id)).toBe('requested')
    await expectCounts(world, queue, {})
    expect(events).toEqual(['completed done', 'cancelled running', 'cancelled waiting'])
    expect(started).toEqual(['done', 'running'])
    const statuses = await Promise.all(added.map(({ id }) => other.getJobStatus(id)))
    expect(statuses.map(({ state }) => state)).toEqual(['completed', 'cancelled', 'cancelled'])
  }),
)

test(
  'a timeout fails the attempt, and a result that cannot be stored does not repeat its job',
  onKafka(async (kafka, world) => {
    const queue = await kafka.queue('mail', { attempts: 2 })
    const handler = ({ name }: { name: string }) => (name === 'hangs' ? new Promise(() => {}) : 1n)
    const events = eventsOf(queue.worker(handler, { timeout: 1_000 }))
    const hanging = await queue.add('hangs', 1)
    await expect(hanging.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_JOB_FAILED' })
    const odd = await queue.add('odd', 1)
    await expect(odd.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_SERIALIZATION' })
    await expectCounts(world, queue, { dead: 1 })
    expect(events.filter(each => each.startsWith('failed hangs'))).toHaveLength(2)
    expect(events.filter(each => each.startsWith('completed'))).toEqual(['completed odd'])
  }),
)

test(
  'dead letters are counted and removed by a filter, by id, and by concurrent calls',
  onKafka(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    const added = await queue.addBulk(jobs(12))
    await kafka.producer().send({ topic: 'mail', messages: [{ value: '{' }] })
    queue.worker(() => Promise.reject(new UnrecoverableError('no'))).on('error', () => {})
    await expectCounts(world, queue, { dead: 13 })
    const selection = { states: ['dead'], search: '11' } as const
    const { tallies, snapshot } = await queue[queueLink]
      .selector()
      .count(selection, true, undefined)
    expect(tallies).toMatchObject([{ counts: { dead: 1 }, errors: [{ count: 1 }] }])
    const change = (action: 'remove' | 'retry') =>
      queue[queueLink].selector().change(action, { ...selection, snapshot }, undefined)
    await expect(change('retry')).rejects.toThrow('needs a Klamm cluster')
    expect(await change('remove')).toMatchObject({ done: 1 })
    await Promise.all(added.slice(1, 11).map(({ id }) => queue.deadLetters.remove({ ids: [id] })))
    const page = await queue[queueLink]
      .selector()
      .list({ state: 'dead', order: 'oldest', limit: 10 })
    expect(page.jobs).toMatchObject([{ name: '0', data: 0 }, { dataError: expect.any(String) }])
    expect(await queue.deadLetters.remove({ all: true })).toBe(2)
    await expectCounts(world, queue, {})
  }),
)
