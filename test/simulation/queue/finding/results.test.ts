// How jobs end: progress and results, cancellation, dead letters and redrive.

import { json, type Queue, UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { aborted, eventsOf, expectCounts, inWorld, jobs, onStore } from '../world.ts'

test(
  'progress and results reach any process, even after the job has finished',
  inWorld(async (kafka, world) => {
    const queue = await kafka.queue<number, number | undefined>('mail')
    const job = await queue.add('double', 21)
    const silent = await queue.add('silent', 0)
    const progress: unknown[] = []
    const result = job.waitUntilFinished({ onProgress: value => progress.push(value) })
    await world.clock.sleep(1_000)
    expect(await queue.getJobStatus(job.id)).toEqual({ state: 'pending' })
    ;(await kafka.queue<number>('mail')).worker(async job => {
      if (job.name === 'silent') return undefined
      await job.updateProgress(50)
      await job.updateProgress({ step: 'last' })
      return 2 * job.data
    })
    expect(await result).toBe(42)
    expect(progress).toEqual([50, { step: 'last' }])
    expect(await silent.waitUntilFinished()).toBeUndefined()

    await world.clock.sleep(60_000)
    const other = await kafka.queue('mail')
    // This client starts to read events at a later job, and then has to read earlier ones.
    await (await other.add('double', 1)).waitUntilFinished()
    expect(await other.waitUntilFinished(job.id)).toBe(42)
    expect(await other.getJobStatus(job.id)).toEqual({
      state: 'completed',
      result: 42,
      progress: { step: 'last' },
    })
  }),
)

test(
  'waitUntilFinished rejects on timeout, on abort, and when the queue is closed',
  inWorld(async kafka => {
    const queue = await kafka.queue('mail')
    const job = await queue.add('a', 1)
    await expect(job.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_JOB_TIMEOUT' })
    const abort = new AbortController()
    const waits = Promise.allSettled([
      job.waitUntilFinished({ signal: abort.signal }),
      queue.waitUntilFinished('unknown'),
    ])
    abort.abort()
    await queue.close()
    expect(await waits).toMatchObject([
      { reason: { code: 'ERR_ABORTED' } },
      { reason: { code: 'ERR_CLOSED' } },
    ])
  }),
)

test(
  'a result that cannot be stored does not make its job run again',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    const events = eventsOf(queue.worker(() => 1n))
    const job = await queue.add('a', 1, { jobId: 'j' })
    await expect(job.waitUntilFinished()).rejects.toThrow(
      'completed, but the result of job j cannot be serialized',
    )
    await expectCounts(world, queue, {})
    expect(events).toEqual([expect.stringContaining('error: the result of job j'), 'completed a'])
  }),
)

test(
  'delayed, waiting, running and retrying jobs are cancelled from another process',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail', {
      backoff: { type: 'fixed', delay: 90_000, jitter: 0 },
    })
    const other = await kafka.queue('mail')
    const delayed = await queue.add('delayed', 1, { delay: 30_000 })
    const waiting = await queue.add('waiting', 1)
    const retrying = await queue.add('retrying', 1)
    const running = await queue.add('running', 1)
    expect(await other.getJobStatus(delayed.id)).toMatchObject({ state: 'delayed' })
    expect(await other.cancel(delayed.id)).toBe('removed')
    expect(await other.cancel(waiting.id)).toBe('requested')
    // A worker that starts much later must still find the cancellation.
    await world.clock.sleep(60_000)
    const started: string[] = []
    let reason: unknown
    const worker = queue.worker(async ({ name }, { signal }) => {
      started.push(name)
      if (name === 'retrying') throw new Error('once')
      reason = await aborted(signal)
    })
    const events = eventsOf(worker)
    await world.until(() => started.length === 2)
    await other.cancel(running.id)
    await other.cancel(retrying.id)
    await world.until(() => events.includes('cancelled running'))
    expect(reason).toMatchObject({ code: 'ERR_JOB_CANCELLED' })
    await worker.close()
    await world.clock.sleep(100_000)
    const later = eventsOf(queue.worker(({ name }) => void started.push(name)))
    await expectCounts(world, queue, {})
    expect(started).toEqual(['retrying', 'running'])
    const cancelled = ['retrying', 'running', 'waiting'].map(name => `cancelled ${name}`)
    expect([...events, ...later].sort()).toEqual([...cancelled, 'failed retrying: once'])
    for (const job of [delayed, waiting, retrying, running]) {
      await expect(job.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
    }
  }),
)

test(
  'a cancellation does not apply to a later job with the same id',
  onStore(async kafka => {
    const queue = await kafka.queue<number, number>('mail')
    await queue.add('a', 1, { jobId: 'delayed', delay: 60_000 })
    expect(await queue.cancel('delayed')).toBe('removed')
    expect(await queue.cancel('unknown')).toBe('requested')
    const jobs = await queue.addBulk(
      ['delayed', 'unknown'].map(jobId => ({ name: 'a', data: 2, opts: { jobId } })),
    )
    queue.worker(job => job.data)
    expect(await Promise.all(jobs.map(job => job.waitUntilFinished()))).toEqual([2, 2])
  }),
)

test(
  'a record that cannot be decoded becomes a dead letter and blocks nothing',
  onStore(async (kafka, world) => {
    const data = json(z.object({ to: z.string() }))
    const queue = await kafka.queue('mail', { data, schemaWait: false })
    const values = ['{', '{"to":1}', null, '{"to":"a"}']
    await kafka.producer().send({ topic: 'mail', messages: values.map(value => ({ value })) })
    const seen: unknown[] = []
    const events = eventsOf(
      queue.worker(({ id, name, data }) => void seen.push({ id, name, data })),
    )
    await expectCounts(world, queue, { dead: 3 })
    expect(seen).toEqual([{ id: 'mail-0-3', name: '', data: { to: 'a' } }])
    expect(events.filter(event => event.includes('cannot be deserialized'))).toHaveLength(3)
    const letters = await queue.deadLetters.list()
    const problem = expect.stringContaining('the data of job mail-0-1 cannot be deserialized: to: ')
    expect(letters.find(({ id }) => id === 'mail-0-1')).toMatchObject({
      data: undefined,
      dataError: problem,
      error: problem,
      attemptsMade: 1,
    })
  }),
)

test.for(['redrive', 'remove'] as const)('%s reaches a dead letter whose id a later job has', op =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<string>('sync')
    const ran: string[] = []
    queue.worker(job => {
      if (ran.push(job.data) === 1) throw new UnrecoverableError('bad')
    })
    const options = { jobId: 'ada', dedupFor: 'finished' } as const
    await queue.add('sync', 'first', options)
    await expectCounts(world, queue, { dead: 1 })
    await queue.add('sync', 'later', { ...options, delay: '1h' })
    expect(await queue.deadLetters[op]({ ids: ['ada', 'unknown'] })).toBe(1)
    await expectCounts(world, queue, { delayed: 1 })
    expect(ran).toEqual(op === 'redrive' ? ['first', 'first'] : ['first'])
  })(),
)

test(
  'dead letters are redriven by id or all, once each, with their priority and fresh attempts',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, string>('mail', { priorities: true })
    let isBroken = true
    const runs: string[] = []
    queue.worker(job => {
      if (isBroken) throw new UnrecoverableError(`no address ${job.data}`)
      runs.push(`${job.id} ${job.name} ${job.priority} ${job.attemptsMade}`)
      return 'sent'
    })
    const opts = (i: number) => ({ jobId: `j${i}`, priority: 'high' }) as const
    const jobs = await queue.addBulk(
      [0, 1, 2, 3, 4].map(i => ({ name: 'a', data: i, opts: opts(i) })),
    )
    await expectCounts(world, queue, { dead: 5 })
    const error = 'UnrecoverableError: no address 0'
    expect(await queue.deadLetters.list({ limit: 1 })).toMatchObject([
      { id: 'j0', name: 'a', data: 0, priority: 'high', attemptsMade: 1, error },
    ])
    expect(await queue.getJobStatus('j0')).toEqual({ state: 'dead', error, attemptsMade: 1 })

    // A redriven job that fails again is a new dead letter.
    expect(await queue.deadLetters.redrive({ ids: ['j0'] })).toBe(1)
    await expectCounts(world, queue, { dead: 5 })
    isBroken = false
    expect(await queue.deadLetters.redrive({ ids: ['j2', 'unknown'] })).toBe(1)
    expect(await jobs[2]?.waitUntilFinished()).toBe('sent')
    expect(await queue.deadLetters.redrive({ ids: ['j2'] })).toBe(0)
    expect(await queue.deadLetters.remove({ ids: ['j3'] })).toBe(1)
    expect((await queue.deadLetters.list()).map(({ id }) => id)).toEqual(['j1', 'j4', 'j0'])

    const others: Queue[] = await Promise.all([1, 2, 3].map(() => kafka.queue('mail')))
    const counts = await Promise.all(others.map(other => other.deadLetters.redrive({ all: true })))
    expect(counts.reduce((sum, count) => sum + count)).toBe(3)
    await expectCounts(world, queue, {})
    expect(runs.sort()).toEqual(['j0 a high 0', 'j1 a high 0', 'j2 a high 0', 'j4 a high 0'])
  }),
)

test(
  'no dead letter remains after many concurrent calls redrive or remove them',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { attempts: 1 })
    const jobs = await queue.addBulk(Array.from({ length: 40 }, (_, data) => ({ name: 'a', data })))
    const worker = queue.worker(() => Promise.reject(new Error('broken')), { concurrency: 40 })
    await expectCounts(world, queue, { dead: 40 })
    await worker.close()
    const { deadLetters } = queue
    await Promise.all(
      jobs.map(({ id }, i) => deadLetters[i < 20 ? 'remove' : 'redrive']({ ids: [id] })),
    )
    await expectCounts(world, queue, { waiting: 20 })
    expect(await deadLetters.redrive({ all: true })).toBe(0)
  }),
)

test(
  'a redriven job ignores a cancellation from before the redrive, but not a later one',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, string>('mail', { attempts: 1 })
    const generated = await queue.add('a', 1)
    const named = await queue.add('a', 1, { jobId: 'named' })
    const late = await queue.add('a', 1)
    const broken = queue.worker(() => Promise.reject(new Error('broken')))
    await expectCounts(world, queue, { dead: 3 })
    await broken.close()
    for (const { id } of [generated, named]) await queue.cancel(id)
    expect(await queue.deadLetters.redrive({ all: true })).toBe(3)
    await queue.cancel(late.id)
    expect(await queue.getJobStatus(generated.id)).toEqual({ state: 'pending' })
    const events = eventsOf(queue.worker(() => 'sent'))
    for (const job of [generated, named]) expect(await job.waitUntilFinished()).toBe('sent')
    await expect(late.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
    await expectCounts(world, queue, {})
    expect(events.sort()).toEqual(['cancelled a', 'completed a', 'completed a'])
  }),
)

test(
  'a jobId is not mistaken for a generated id, whose timestamp locates the job’s events',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('mail')
    queue.worker(job => job.data)
    const jobId = 'withdrawn-1234567890-1'
    await queue.add('a', 1, { jobId })
    await world.clock.sleep(1_000)
    expect(await queue.getJobStatus(jobId)).toEqual({ state: 'completed', result: 1 })

    const { id } = await (await kafka.queue('orders')).add('a', 1)
    for (const data of [1, 2]) {
      const job = await queue.add('a', data, { jobId: id, dedupFor: 0, delay: 1_000 })
      expect(await job.waitUntilFinished()).toBe(data)
    }
  }),
)

test(
  'one idle worker hears at once of each cancelled job that it did not get',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { partitions: 2 })
    await queue.pause()
    queue.worker(() => {})
    const heard = [eventsOf(queue.worker(() => {})), eventsOf(queue.worker(() => {}))]
    const added = await queue.addBulk(jobs(4))
    await world.clock.sleep(10_000)
    for (const { id } of added) await queue.cancel(id)
    await world.clock.sleep(100)
    expect(heard.flat().sort()).toEqual([0, 1, 2, 3].map(n => `cancelled ${n}`))
  }),
)

test(
  'a wait that begins as its job ends gets the result, while another wait is under way',
  onStore(async (kafka, world) => {
    // Without a history, a missed event cannot be asked for again.
    const queue = await kafka.queue<number, number>('mail', { history: { count: 0 } })
    const other = await queue.add('later', 0, { delay: 3_600_000 })
    other.waitUntilFinished().catch(() => {})
    let finish = () => {}
    queue.worker(({ data }) => new Promise(resolve => (finish = () => resolve(data))))
    for (let data = 0; data < 5; data++) {
      const job = await queue.add('now', data)
      await world.clock.sleep(100)
      const result = job.waitUntilFinished({ timeoutMs: 5_000 })
      finish()
      expect(await result).toBe(data)
    }
  }),
)
