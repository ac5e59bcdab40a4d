// `job.write`, `queue.output` and `queue.outputResponse`.

import { getEventListeners } from 'node:events'
import { json, type OutputEntry, type Queue, UnrecoverableError } from '@klamm/client'
import { expect, expectTypeOf, test } from 'vitest'
import { aborted, eventsOf, onKafka, onStore } from '../world.ts'

const quick = { backoff: false } as const

async function all<T>(entries: AsyncIterable<T>, into: T[] = []): Promise<T[]> {
  for await (const entry of entries) into.push(entry)
  return into
}

function texts(entries: readonly OutputEntry[]): string[] {
  return entries.map(({ attempt, step, value }) => `${attempt}${step ? ` ${step}` : ''}: ${value}`)
}

async function outputOf(queue: Queue, id: string): Promise<string[]> {
  return texts(await all(queue.output(id)))
}

function request(lastEventId?: string): Request {
  return new Request('http://app/', {
    headers: lastEventId ? { 'Last-Event-ID': lastEventId } : {},
  })
}

test(
  'output is read live, later, and after any cursor, by another client',
  onStore(async (kafka, world) => {
    const options = { partitions: 3, output: json<number>() }
    const queue = await kafka.queue('q', options)
    const other = await world.client().queue('q', options)
    const { id } = await queue.add('count', {})
    const live: OutputEntry<number>[] = []
    const reading = all(other.output(id), live)
    queue.worker(async job => {
      expectTypeOf(job.write).parameter(0).toEqualTypeOf<number>()
      for (let i = 0; i < 30; i++) {
        await job.write(i)
        await world.clock.sleep(10)
      }
      return live.length
    })
    expect(await queue.waitUntilFinished(id)).toBeGreaterThan(20)
    await reading
    expect(live.map(({ value }) => value)).toEqual([...Array(30).keys()])
    expect(await all(other.output(id))).toEqual(live)
    for (const [i, { cursor }] of live.entries()) {
      expect(await all(other.output(id, { after: cursor }))).toEqual(live.slice(i + 1))
    }
  }),
)

test(
  'a failure, a closed worker and a retry by hand each begin an attempt',
  onStore(async kafka => {
    const queue = await kafka.queue('q', quick)
    const { id } = await queue.add('job', {})
    const stuck = Promise.withResolvers<void>()
    const first = queue.worker(async (job, { signal }) => {
      if (job.attemptsMade > 0) await job.write('a')
      if (job.attemptsMade < 2) throw new Error('failed')
      stuck.resolve()
      await aborted(signal)
    })
    await stuck.promise
    await first.close({ timeoutMs: 0 })
    queue.worker(job => void job.write('a'))
    expect(await outputOf(queue, id)).toEqual(['2: a', '3: a', '4: a'])
    await queue.retry(id)
    expect((await outputOf(queue, id)).slice(3)).toEqual(['5: a'])
  }),
)

test(
  'a replay repeats no output, even if a value changes, and a retry only what it does again',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', quick)
    let [runs, failures] = [0, 0]
    queue.worker(async (job, { step }) => {
      await job.write(`run ${++runs}`)
      for (const name of ['x', 'y']) {
        await job.write('tick')
        await step.run(name, () => job.write(name))
        await step.sleep(`after ${name}`, 1_000)
      }
      const flaky = async ({ attempt }: { attempt: number }) => {
        await job.write('token')
        await world.clock.sleep(100)
        if (attempt === 1) throw new Error('failed')
      }
      await step.run('z', flaky, { attempts: 2 })
      await job.write('tick')
      if (failures++ === 0) throw new Error('failed')
    })
    const { id } = await queue.add('job', {})
    expect(await outputOf(queue, id)).toEqual([
      ...['1: run 1', '1: tick', '1 x: x', '1: tick', '1 y: y'],
      ...['1 z: token', '2 z: token', '2: tick', '3: tick'],
    ])
    expect(runs).toBeGreaterThan(3)
  }),
)

test(
  'a retry from a step writes again from there, and one of a completed job from the start',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    queue.worker(async (job, { step }) => {
      for (const name of ['x', 'y', 'z']) {
        await job.write(`before ${name}`)
        await step.run(name, () => job.write(name))
      }
    })
    const { id } = await queue.add('job', {})
    const first = await outputOf(queue, id)
    await queue.retry(id, { from: 'y' })
    expect(await outputOf(queue, id)).toEqual([...first, '2 y: y', '2: before z', '2 z: z'])
    await queue.retry(id)
    expect((await outputOf(queue, id)).slice(9)).toEqual(first.map(each => `3${each.slice(1)}`))
  }),
)

test(
  'the reader of a dead or cancelled job gets all values, and then the reason',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    queue.worker(async (job, { signal }) => {
      await job.write('a')
      if (job.name === 'dies') throw new UnrecoverableError('no model')
      await aborted(signal)
    })
    const [dead, got] = [await queue.add('dies', {}), [] as OutputEntry[]]
    await expect(all(queue.output(dead.id), got)).rejects.toThrow(/failed: .*no model/)
    expect(await all(queue.output(dead.id, { follow: false }))).toEqual(got)
    expect(texts(got)).toEqual(['1: a'])
    const { id } = await queue.add('waits', {})
    const reader = queue.output(id)
    expect((await reader.next()).value).toMatchObject({ value: 'a' })
    expect(await all(queue.output(id, { follow: false }))).toHaveLength(1)
    await queue.cancel(id)
    await expect(reader.next()).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
  }),
)

test(
  'an unknown job, a bad cursor, an abort and a closed queue are errors',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const worker = queue.worker(job => job.write('a'))
    const [one, two] = [await queue.add('job', {}), await queue.add('job', {})]
    const [{ cursor }] = (await all(queue.output(one.id))) as [OutputEntry]
    await two.waitUntilFinished()
    await worker.close()
    const fails = (code: string, ...given: Parameters<Queue['output']>) =>
      expect(all(queue.output(...given))).rejects.toMatchObject({ code })
    await fails('ERR_JOB_NOT_FOUND', 'none')
    for (const after of ['', 'x', '7-1-1', `${cursor}0`, 5 as never]) {
      await fails('ERR_INVALID_ARGUMENT', one.id, { after })
    }
    await fails('ERR_INVALID_ARGUMENT', two.id, { after: cursor })
    await queue.remove(one.id)
    await fails('ERR_JOB_NOT_FOUND', one.id, { after: cursor })
    const { id } = await queue.add('job', {})
    const abort = new AbortController()
    const waits = [fails('ERR_ABORTED', id, { signal: abort.signal }), fails('ERR_CLOSED', id)]
    await world.clock.sleep(100_000)
    abort.abort()
    await waits[0]
    expect(getEventListeners(abort.signal, 'abort')).toEqual([])
    await queue.close()
    await waits[1]
    await fails('ERR_CLOSED', id)
  }),
)

test(
  'a reader follows the job that replaces a delayed one',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    queue.worker(job => job.write(job.name))
    await queue.add('old', {}, { jobId: 'j', delay: 60_000, dedupFor: 0 })
    const reading = outputOf(queue, 'j')
    await world.clock.sleep(1_000)
    await queue.add('new', {}, { jobId: 'j', dedupFor: 0 })
    expect(await reading).toEqual(['1: new'])
  }),
)

test(
  'a value or an output past its limit is refused, and a fast writer is slowed down',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { history: { bytes: 100_000 } })
    const worker = queue.worker(async job => {
      const refused = [job.write('x'.repeat(262_143)), job.write(1n)]
      const errors = await Promise.all(refused.map(each => each.catch(({ code }) => code)))
      let [count, waits] = [0, 0]
      for (; ; count++) {
        const before = world.clock.monotonicMs()
        const error = await job.write('x'.repeat(200_000)).catch(({ message }) => message)
        if (error !== undefined) return { errors, count, waits, error }
        if (world.clock.monotonicMs() > before) waits += 1
      }
    })
    const events = eventsOf(worker)
    const large = await queue.add('large', {})
    expect(await large.waitUntilFinished()).toEqual({
      errors: ['MESSAGE_TOO_LARGE', 'ERR_SERIALIZATION'],
      count: 62,
      waits: 62,
      error: expect.stringMatching(/is full: the limit is 100000 values and 12582912 bytes/),
    })
    expect(events.filter(event => event.startsWith('error'))).toHaveLength(1)
    expect(await all(queue.output(large.id))).toHaveLength(62)
  }),
)

test(
  'output counts towards the bytes of the history, after a minute for its readers',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { history: { bytes: 100_000 } })
    queue.worker(job => job.write('x'.repeat(30_000)))
    const ids = ['a', 'b', 'c', 'd']
    for (const jobId of ids) await (await queue.add('a', {}, { jobId })).waitUntilFinished()
    const kept = () => Promise.all(ids.map(async id => (await queue.getJob(id))?.id))
    await world.clock.sleep(50_000)
    expect(await kept()).toEqual(ids)
    await world.clock.sleep(20_000)
    expect(await kept()).toEqual([undefined, undefined, 'c', 'd'])
  }),
)

test(
  'output is deleted with its job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    queue.worker(async job => {
      for (let i = 0; i < 450; i++) {
        await job.write('x'.repeat(1_000))
        await world.clock.sleep(60)
      }
    })
    const job = await queue.add('job', {})
    await job.waitUntilFinished()
    expect((await queue.getSummary()).bytes).toBeGreaterThan(450_000)
    await queue.remove(job.id)
    await world.clock.sleep(1_000)
    expect((await queue.getSummary()).bytes).toBeLessThan(2_000)
  }),
)

test(
  'the readers of a queue are limited, and one that is dropped gives up its place',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const worker = queue.worker(async (job, { signal }) => {
      for (const value of ['a', 'b']) await job.write(value)
      await aborted(signal)
    })
    const { id } = await queue.add('job', {})
    const first = queue.output(id)
    const { cursor: after } = (await first.next()).value as OutputEntry
    await Promise.all(Array.from({ length: 9_999 }, () => queue.output(id, { after }).next()))
    await expect(queue.output(id).next()).rejects.toMatchObject({ code: 'ERR_BUFFER_FULL' })
    expect((await queue.outputResponse(id, request())).status).toBe(503)
    await world.clock.sleep(61_000)
    expect((await queue.output(id).next()).value).toMatchObject({ value: 'a' })
    await queue.cancel(id)
    expect((await first.next()).value).toMatchObject({ value: 'b' })
    await expect(first.next()).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
    await worker.close()
  }),
)

test(
  'an event stream keeps text as text, resumes, tells the end, and then stops the browser',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const text = 'a\n\nevent: end\r\nid: 7\rdata: \ud800'
    queue.worker(async job => {
      await job.write(text)
      await world.clock.sleep(20_000)
      await job.write('b')
      throw new UnrecoverableError('no\n\nmodel')
    })
    const { id } = await queue.add('job', {})
    const response = await queue.outputResponse(id, request())
    expect(response.headers.get('content-type')).toBe('text/event-stream; charset=utf-8')
    const events = (await response.text()).split('\n\n')
    // The error's text stays on the server.
    const end = 'event: end\nid: end\ndata: {"state":"dead"}'
    const first = JSON.stringify({ cursor: '0-1-1', attempt: 1, value: text })
    const second = 'id: 0-1-2\ndata: {"cursor":"0-1-2","attempt":1,"value":"b"}'
    expect(events).toEqual(['retry: 1000', `id: 0-1-1\ndata: ${first}`, ':', second, end, ''])
    const resumed = await queue.outputResponse(id, { headers: { 'last-event-id': '0-1-1' } })
    expect((await resumed.text()).split('\n\n')).toEqual(['retry: 1000', ...events.slice(3)])
    const status = async (job: string, last?: string) =>
      (await queue.outputResponse(job, request(last))).status
    expect([await status(id, 'end'), await status(id, '<b>')]).toEqual([204, 400])
    expect([await status('none'), await status('')]).toEqual([404, 400])
  }),
)

test(
  'an event stream ends without the event end if the process closes, and with it if the job is removed',
  onStore(async (kafka, world) => {
    const [queue, other] = [await kafka.queue('q'), await world.client().queue('q')]
    const { id } = await queue.add('job', {})
    const open = (on: Queue) => on.outputResponse(id, request())
    const [closed, removed] = [(await open(other)).text(), (await open(queue)).text()]
    await (await open(queue)).body?.cancel()
    await other.close()
    expect([await closed, await (await open(other)).text()]).toEqual(
      Array(2).fill('retry: 1000\n\n'),
    )
    await queue.remove(id)
    expect(await removed).toContain('event: end\nid: end\ndata: {"state":"removed"}')
  }),
)

test(
  'a queue on Apache Kafka has no output',
  onKafka(async kafka => {
    const queue = await kafka.queue('q')
    const code = 'ERR_UNSUPPORTED_VERSION'
    queue.worker(job => job.write('a').catch(error => error.code))
    const job = await queue.add('job', {})
    expect(await job.waitUntilFinished()).toBe(code)
    await expect(all(queue.output(job.id))).rejects.toMatchObject({ code })
    await expect(queue.outputResponse(job.id, request())).rejects.toMatchObject({ code })
  }),
)

const browser = { headers: { accept: 'text/event-stream' } }

test(
  'readers in any process wait for a chosen id that has not reached the queue',
  onStore(async (kafka, world) => {
    const [queue, other] = [await kafka.queue('q'), await world.client().queue('q')]
    queue.worker(job => job.write('a'))
    const readers = await kafka
      .producer({ transactionalId: 't' })
      .transaction(async transaction => {
        await queue.add('job', {}, { jobId: 'mine', dedupFor: 0, transaction })
        const own = await queue.outputResponse('mine', request())
        expect(own.status).toBe(200)
        const streams = [
          own.text(),
          other.outputResponse('mine', browser).then(each => each.text()),
        ]
        const early = outputOf(queue, 'mine')
        await world.clock.sleep(20_000)
        const late = outputOf(other, 'mine')
        await world.clock.sleep(1_000)
        return [...streams, early, late]
      })
    const stream = expect.stringMatching(/"value":"a".*"completed"/s)
    expect(await Promise.all(readers)).toEqual([stream, stream, ['1: a'], ['1: a']])
  }),
)

test(
  'the wait for an id that never arrives is bounded',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const answer = async (...args: Parameters<Queue['outputResponse']>) => {
      const startMs = clock.monotonicMs()
      const response = await queue.outputResponse(...args)
      await response.text()
      return [response.status, Math.floor((clock.monotonicMs() - startMs) / 1_000)]
    }
    expect(await answer('none', request())).toEqual([404, 3])
    expect(await answer('none', browser)).toEqual([404, 25])
    expect(await answer('none', request('0-1-1'))).toEqual([404, 0])
    const { id } = await queue.add('job', {})
    await queue.remove(id)
    expect(await answer(id, browser)).toEqual([404, 0])
    const db = { query: async () => ({ rows: [] }) }
    await queue.add('job', {}, { jobId: 'rolled back', db })
    expect(await answer('rolled back', browser)).toEqual([200, 60])
    expect(await answer('rolled back', request())).toEqual([404, 3])
  }),
)
