// The option `onFailure` of definitions and subscriptions.

import type { Kafka } from '@klamm/client'
import {
  addFlow,
  defineQueue,
  defineTopic,
  type FailedJob,
  type FailureHandler,
  UnrecoverableError,
} from '@klamm/client/queue'
import { expect, expectTypeOf, test, vi } from 'vitest'
import { z } from 'zod'
import { ClaimSession } from '../../../../packages/client/src/queue/store/claim-session.ts'
import { eventsOf, expectCounts, onKafka, onStore } from '../world.ts'

class Declined extends Error {}

const jobs = { send: { data: z.object({ at: z.date() }) }, ping: { data: z.number() } }
const settings = { jobs, attempts: 1, partitions: 1, errors: { Declined } }
const at = new Date(0)
const refuse = (): never => {
  throw new UnrecoverableError('refused')
}

function mailOn(client: Kafka, onFailure?: FailureHandler) {
  return defineQueue('mail', { client, ...settings, onFailure })
}

function noting(): { seen: [FailedJob, Error][]; note: FailureHandler } {
  const seen: [FailedJob, Error][] = []
  return { seen, note: (job, error) => seen.push([job, error]) }
}

test(
  'it gets the typed job and its error, whatever has killed it, and leaves no trace',
  onStore(async (client, world) => {
    const seen = new Map<string, [FailedJob, Error]>()
    const mail = defineQueue('mail', {
      ...{ client, ...settings, schemaWait: '5s' },
      onFailure: async (job, error) => {
        if (job.dataError === undefined && job.name === 'send')
          expectTypeOf(job.data).toEqualTypeOf<{ at: Date }>()
        if (job.dataError !== undefined) expectTypeOf(job.data).toEqualTypeOf<undefined>()
        seen.set(job.id, [job, error])
        await mail.getJob(job.id)
      },
    })
    const [queue, headers] = [await mail.open(), { tenant: 't' }]
    // This one dies before any worker has started.
    await addFlow([
      { ref: 'a', queue: mail.jobs.ping, data: 1, opts: { jobId: 'cancelled' } },
      { ref: 'b', queue: mail.jobs.ping, data: 2, opts: { jobId: 'orphan' }, dependsOn: ['a'] },
    ])
    await mail.cancel('cancelled')
    await mail.add('send', { at }, { jobId: 'thrown', group: 'g', headers })
    await mail.add('ping', 3, { jobId: 'slow', timeout: 100 })
    await queue.add('ping', 'text' as never, { jobId: 'invalid' })
    const bytes = { key: 'bytes', value: '{', headers: { 'klamm.name': 'ping' } }
    await client.producer().send({ topic: queue.topic, messages: [bytes] })
    const worker = await mail.worker({
      send: () => Promise.reject(new Declined('no')),
      ping: () => new Promise(() => {}),
    })
    const events = eventsOf(worker)
    await world.until(() => seen.size === 5)
    const [job, error] = seen.get('thrown') ?? []
    const failedAt = (await mail.getJob('thrown'))?.finishedAt
    expect(job).toMatchObject({ name: 'send', data: { at }, group: 'g', headers, failedAt })
    expect(job).toMatchObject({ attemptsMade: 1, queueName: 'mail' })
    expect(error).toBeInstanceOf(Declined)
    expect(seen.get('slow')?.[1]).toMatchObject({ code: 'ERR_JOB_TIMEOUT' })
    expect(seen.get('orphan')).toMatchObject([
      { data: 2 },
      { message: expect.stringContaining('dependency') },
    ])
    expect(seen.get('invalid')?.[0]).toMatchObject({ data: undefined, rawData: 'text' })
    expect([...seen.values()].at(-1)?.[0].dataError).toContain('expected number')
    expect([...seen.values()].filter(([{ dataError }]) => dataError)).toHaveLength(2)
    await expectCounts(world, queue, { dead: 5 })
    expect((await queue.getJobs({ state: 'completed' })).jobs).toEqual([])
    expect((await queue.getSummary()).totals).toMatchObject({ added: 6, completed: 0 })
    expect(events.join()).not.toMatch(/completed|onFailure/)
    // Each death counts.
    await mail.deadLetters.redrive({ ids: ['thrown'] })
    await world.until(() => seen.get('thrown')?.[0].failedAt !== failedAt)
  }),
)

test(
  'a job that its lost workers have killed is handled by a batch worker, ahead of a backlog',
  onStore(async (client, world) => {
    const { seen, note } = noting()
    const mail = mailOn(client, note)
    await mail.add('ping', 1)
    for (let crash = 0; crash < 2; crash++) {
      const started = Promise.withResolvers<void>()
      const worker = await mail.worker(() => new Promise(() => started.resolve()))
      await started.promise
      // The leader gets no further request, as after a crash.
      using _report = vi.spyOn(ClaimSession.prototype, 'report').mockReturnValue()
      using _leave = vi.spyOn(ClaimSession.prototype, 'leave').mockResolvedValue()
      await worker.close({ timeoutMs: 0 })
    }
    await world.until(async () => (await mail.getJobCounts()).dead === 1)
    await mail.addBulk([2, 3, 4].map(data => ({ name: 'ping', data })))
    const before: number[] = []
    await mail.batchWorker(all => void before.push(...all.map(() => seen.length)), { size: 2 })
    await world.until(() => before.length === 3)
    expect(before).toEqual([1, 1, 1])
    expect(seen).toMatchObject([[{ data: 1 }, { message: expect.stringContaining('worker') }]])
  }),
)

test(
  'a handler that keeps failing is reported, becomes a dead letter, and can be redriven',
  onStore(async (client, world) => {
    let [calls, isDown] = [0, true]
    const mail = mailOn(client, () => {
      if (++calls === 4 && isDown) throw new UnrecoverableError('given up')
      if (isDown) throw new Error('the database is down')
    })
    const events = eventsOf(await mail.worker(refuse))
    const { id } = await mail.add('ping', 1)
    await world.until(async () => (await mail.getSummary()).retrying === 1)
    // The handler has its own copy of the job.
    await mail.remove(id)
    await world.until(async () => (await mail.deadLetters.list()).length === 1)
    expect(await mail.deadLetters.list()).toMatchObject([{ name: 'klamm.onFailure', data: 1 }])
    await world.until(() => events.length === 5)
    expect(events[1]).toMatch(/^error: onFailure has failed, .* tries again: the database is down/)
    expect(events[4]).toContain('is now a dead letter: given up')
    isDown = false
    await mail.deadLetters.redrive({ all: true })
    await expectCounts(world, await mail.open(), {})
    expect(calls).toBe(5)
  }),
)

test(
  'only a build with the handler gets it, also for the deaths during a rollback',
  onStore(async (client, world) => {
    const { seen, note } = noting()
    const [old, next] = [mailOn(client), mailOn(world.client(), note)]
    const [queue, names] = [await old.open(), new Set<string>()]
    const kill = async (data: number): Promise<void> =>
      await expect((await old.add('ping', data)).waitUntilFinished()).rejects.toThrow('refused')
    queue.worker(({ name }) => names.add(name) && refuse())
    await kill(1)
    await world.clock.sleep(1_000)
    const worker = await next.worker(refuse)
    await worker.waitUntilReady()
    worker.pause()
    await world.clock.sleep(1_000)
    await kill(2)
    await worker.close()
    await kill(3)
    await expectCounts(world, queue, { dead: 3, waiting: 1 })
    expect(JSON.stringify((await queue.getSummary()).stuck)).toContain('klamm.onFailure')
    await next.worker(refuse)
    await expectCounts(world, queue, { dead: 3 })
    expect(seen.map(([{ data }]) => data)).toEqual([2, 3])
    expect([...names]).toEqual(['ping'])
  }),
)

test(
  'a build that does not know the job leaves it to another, until schemaWait is over',
  onStore(async (client, world) => {
    const [{ seen, note }, ofNew] = [noting(), noting()]
    const old = defineQueue('mail', {
      client,
      jobs: { send: jobs.send },
      ...{ schemaWait: '1m', onFailure: note },
    })
    const [next, bare] = [mailOn(world.client(), ofNew.note), mailOn(world.client())]
    await (await old.worker(refuse)).waitUntilReady()
    await bare.worker(refuse)
    await bare.add('ping', 1)
    await world.clock.sleep(20_000)
    const worker = await next.worker(refuse)
    await world.until(() => ofNew.seen.length === 1)
    expect([seen.length, ofNew.seen[0]?.[0].data]).toEqual([0, 1])
    await worker.close()
    await bare.add('ping', 2)
    await world.clock.sleep(90_000)
    expect(seen).toMatchObject([
      [{ name: 'ping', rawData: 2, dataError: expect.stringContaining('no handler') }, {}],
    ])
  }),
)

test(
  'an erasure of the dead job also erases the copy for its handler',
  onStore(async (client, world) => {
    const mail = mailOn(client, () => Promise.reject(new Error('down')))
    eventsOf(await mail.worker(refuse))
    await mail.add('ping', 1, { group: 'ada' })
    await mail.add('ping', 2, { jobId: 'bob' })
    const queue = await mail.open()
    await expectCounts(world, queue, { dead: 2, delayed: 2 })
    await queue.erase({ group: 'ada' })
    await expectCounts(world, queue, { dead: 1, delayed: 1 })
    await queue.erase({ id: 'bob' })
    await expectCounts(world, queue, {})
  }),
)

test(
  'a subscription gets its dead events, also one that holds its key or has no name',
  onStore(async (client, world) => {
    const orders = defineTopic('orders', { client, events: { placed: z.date() }, partitions: 1 })
    const seen: object[] = []
    await orders.subscribe('billing', refuse, {
      deadLetterHoldsKey: true,
      onFailure(event) {
        expectTypeOf(event.data).toEqualTypeOf<Date | undefined>()
        seen.push(event)
      },
    })
    await orders.publish('placed', at, { key: 'k' })
    await world.until(() => seen.length === 1)
    await client.producer().send({ topic: 'orders', messages: [{ value: '1' }] })
    await world.until(() => seen.length === 2)
    expect(seen).toMatchObject([
      { name: 'placed', data: at, key: 'k', topic: 'orders', partition: 0, offset: 0 },
      { name: '', rawData: 1, offset: 1, eventId: expect.any(String) },
    ])
  }),
)

test(
  'a wrong value or place, and Apache Kafka, are refused',
  onKafka(async client => {
    expect(() => mailOn(client, 'mail' as never)).toThrow('onFailure must be a function')
    const onFailure = (): void => {}
    expect(() => defineQueue('mail', { jobs: { a: { onFailure } as object } })).toThrow(
      'beside jobs',
    )
    const mail = defineQueue('mail', { client, jobs, onFailure })
    await expect(mail.worker(refuse, { onFailure } as object)).rejects.toThrow('beside jobs')
    await expect(mail.worker(refuse)).rejects.toThrow('onFailure needs a Klamm')
  }),
)
