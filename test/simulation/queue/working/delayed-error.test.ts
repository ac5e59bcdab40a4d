// `DelayedError`.

import { DelayedError, UnrecoverableError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { ClaimSession } from '../../../../packages/client/src/queue/store/claim-session.ts'
import { eventsOf, expectCounts, onStore } from '../world.ts'

test(
  'a job with one attempt runs later as often as it asks, is counted, and holds its key',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { attempts: 1, ordered: true })
    const [startMs, runs] = [world.clock.wallMs(), [] as string[]]
    const asks = [
      () => new DelayedError('10s'),
      () => new Error('busy', { cause: new DelayedError(10_000) }),
      () => new DelayedError(new Date(world.clock.wallMs() + 10_000)),
    ]
    const worker = queue.worker(({ name, attemptsMade }) => {
      runs.push(`${name}${attemptsMade} ${Math.floor((world.clock.wallMs() - startMs) / 10_000)}`)
      if (name === 'a' && asks.length > 0) throw asks.shift()?.()
    })
    const events = eventsOf(worker)
    await queue.add('a', 1, { key: 'k' })
    const second = await queue.add('b', 1, { key: 'k' })
    await queue.add('c', 1, { key: 'other' })
    await expectCounts(world, queue, { delayed: 1, waiting: 1 })
    await second.waitUntilFinished()
    expect(runs).toEqual(['a0 0', 'c0 0', 'a0 1', 'a0 2', 'a0 3', 'b0 3'])
    expect(events.filter(event => !event.startsWith('completed'))).toEqual([])
    expect(await queue.getSummary()).toMatchObject({ totals: { failed: 0, completed: 3 } })
  }),
)

test(
  'it delays one job of a batch, or all that are undecided',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { attempts: 1, partitions: 1 })
    const added = await queue.addBulk([1, 2, 3, 4].map(data => ({ name: 'a', data })))
    const batches: number[][] = []
    queue.batchWorker(
      jobs => {
        if (batches.push(jobs.map(({ data }) => data)) > 1) return
        jobs[0]?.complete(undefined)
        jobs[1]?.fail(new DelayedError('1m'))
        throw new DelayedError('20s')
      },
      { size: 4 },
    )
    await expectCounts(world, queue, { delayed: 3 })
    await Promise.all(added.map(job => job.waitUntilFinished()))
    expect(batches).toEqual([[1, 2, 3, 4], [3, 4], [2]])
  }),
)

test(
  "it uses none of a step's attempts, repeats a caught failure, and delays an undo",
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const calls: Record<string, number[]> = { own: [], caught: [], undo: [] }
    const call = (name: string, attempt: number, times: number, error: Error): void => {
      if ((calls[name]?.push(attempt) ?? 0) <= times) throw error
    }
    queue.worker(async (_, { step }) => {
      await step.run('own', ({ attempt }) => call('own', attempt, 2, new DelayedError('10s')), {
        attempts: 1,
        undo: (_, { attempt }) => call('undo', attempt, 6, new DelayedError('10s')),
      })
      try {
        await step.run('caught', () => call('caught', 1, 2, new Error('429')))
      } catch {
        throw new DelayedError('10s')
      }
      throw new UnrecoverableError('the end', { cause: new DelayedError('1s') })
    })
    const startMs = clock.wallMs()
    await expect((await queue.add('a', 1)).waitUntilFinished()).rejects.toThrow('the end')
    expect(calls).toEqual({ own: [1, 1, 1], caught: [1, 1, 1], undo: [1, 1, 1, 1, 1, 1, 1] })
    expect(Math.floor((clock.wallMs() - startMs) / 10_000)).toBe(10)
    expect((await queue.getSummary()).totals.failed).toBe(1)
  }),
)

test(
  'a delay may last weeks, and is shortened for a leader that refuses it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    queue.worker(() => Promise.reject(new DelayedError('21d')))
    const daysOf = async (delayed: number): Promise<number> => {
      const { id } = await queue.add('a', 1)
      await expectCounts(world, queue, { delayed })
      return Math.round((((await queue.getJob(id))?.runAt ?? 0) - world.clock.wallMs()) / 864e5)
    }
    expect(await daysOf(1)).toBe(21)
    const { report } = ClaimSession.prototype
    using spy = vi.spyOn(ClaimSession.prototype, 'report')
    spy.mockImplementationOnce(function (this: ClaimSession, held, outcome) {
      report.call(this, held, Object.assign({ unknown: 1 }, outcome))
    })
    expect(await daysOf(2)).toBe(1)
  }),
)

test('a missing delay, and a timestamp in its place, are refused', () => {
  for (const bad of [undefined, 'soon', '30', NaN, null, new Date(NaN)])
    expect(() => new DelayedError(bad as number)).toThrow('the delay of a DelayedError must be')
  expect(() => new DelayedError(1_800_000_000_000)).toThrow('for a time, pass a Date')
})
