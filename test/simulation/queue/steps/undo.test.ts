// The option `undo` of a step, and the cancellation of children.

import { type Kafka, type QueueOptions, type Steps, UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { eventsOf, onStore } from '../world.ts'

/** A handler that reserves and charges, and then does `rest`. */
async function saga(kafka: Kafka, rest: (step: Steps) => unknown, options: QueueOptions = {}) {
  const queue = await kafka.queue('orders', { attempts: 1, backoff: false, ...options })
  const calls: string[] = []
  const broken = new Set<string>()
  const undoable = (step: Steps, name: string, work?: () => unknown) => {
    const run = async () => {
      await work?.()
      return calls.push(name)
    }
    return step.run(name, run, {
      undo(result) {
        calls.push(`undo ${name} ${result}`)
        if (broken.has(name)) throw new Error('the bank is down')
      },
    })
  }
  const start = () =>
    queue.worker(async (job, { step }) => {
      await job.log('begins')
      await undoable(step, 'reserve')
      await undoable(step, 'charge')
      await rest(step)
      await step.run('ship', () => calls.push('ship'))
    })
  const worker = start()
  const events = eventsOf(worker)
  const { id } = await queue.add('order', {})
  return { queue, id, calls, broken, events, undoable, worker, start }
}

const undone = ['reserve', 'charge', 'undo charge 2', 'undo reserve 1']

test(
  'a suspended job that is cancelled is undone in reverse order, and ends only then',
  onStore(async (kafka, { clock }) => {
    const { queue, id, calls, worker, start } = await saga(kafka, step => step.sleep('wait', 5_000))
    await clock.sleep(1_000)
    await worker.close()
    await queue.cancel(id)
    await queue.cancel(id)
    await clock.sleep(10_000)
    expect(await queue.getJob(id)).toMatchObject({
      state: 'waiting',
      undo: { state: 'running', cause: 'cancelled' },
    })
    const events = eventsOf(start())
    await expect(queue.waitUntilFinished(id)).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
    await clock.sleep(1_000)
    expect([calls, events]).toEqual([undone, ['cancelled order']])
    expect((await queue.getJob(id))?.log).toHaveLength(1)
    await expect(queue.retry(id)).rejects.toThrow('from: "reserve"')
    await expect(queue.retry(id, { from: 'charge' })).rejects.toThrow('from: "reserve"')
    await queue.retry(id, { from: 'reserve' })
    await queue.waitUntilFinished(id)
    expect(calls).toEqual([...undone, 'reserve', 'charge', 'ship'])
  }),
)

test(
  'a step that is running at the cancellation ends, and is undone with its result',
  onStore(async (kafka, { clock }) => {
    const { queue, id, calls, undoable, events } = await saga(kafka, (step): unknown =>
      undoable(step, 'pack', () => clock.sleep(8_000)),
    )
    await clock.sleep(1_000)
    await queue.cancel(id)
    await clock.sleep(8_000)
    expect(calls).toEqual(['reserve', 'charge', 'pack', 'undo pack 3', ...undone.slice(2)])
    expect(events).toEqual(['cancelled order'])
  }),
)

test(
  'a step that has thrown is not undone, and the job keeps its error',
  onStore(async (kafka, { clock }) => {
    const { queue, id, calls, undoable, events } = await saga(
      kafka,
      (step): unknown => undoable(step, 'pack', () => Promise.reject(new Error('no box'))),
      { attempts: 2 },
    )
    await expect(queue.waitUntilFinished(id)).rejects.toThrow('no box')
    await clock.sleep(1_000)
    expect([calls, events]).toEqual([undone, Array(2).fill('failed order: no box')])
    expect(await queue.getJob(id)).toMatchObject({
      state: 'dead',
      attemptsMade: 2,
      undo: { state: 'done', cause: 'failed' },
    })
    expect(await queue.deadLetters.redrive({ all: true })).toBe(0)
  }),
)

test(
  'a step that a timeout has cut off is undone without a result',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const results: unknown[] = []
    const undo = (result: unknown) => results.push(result)
    queue.worker((job, { step }) =>
      step.run('hang', () => new Promise(() => {}), {
        undo,
        timeout: job.name === 'step' ? 100 : undefined,
      }),
    )
    for (const name of ['step', 'job']) {
      const job = await queue.add(name, {}, { timeout: 1_000 })
      await expect(job.waitUntilFinished()).rejects.toThrow('timeout')
    }
    expect(results).toEqual([undefined, undefined])
  }),
)

test(
  'a failed undo holds up the earlier ones, and can be retried or skipped',
  onStore(async (kafka, { clock }) => {
    const { queue, id, calls, broken } = await saga(kafka, step => step.waitForEvent('go'))
    broken.add('charge').add('reserve')
    await clock.sleep(1_000)
    await queue.cancel(id)
    await expect(queue.waitUntilFinished(id)).rejects.toThrow(
      /undo of the step "charge" has failed: .*bank is down/,
    )
    expect(calls.splice(0).slice(2)).toEqual(Array(5).fill('undo charge 2'))
    expect((await queue.getJob(id))?.undo).toEqual({
      state: 'failed',
      cause: 'cancelled',
      steps: [
        { name: 'charge', state: 'failed' },
        { name: 'reserve', state: 'pending' },
      ],
    })
    broken.delete('charge')
    await queue.deadLetters.redrive({ all: true })
    await expect(queue.waitUntilFinished(id)).rejects.toThrow('"reserve" has failed')
    await queue.retry(id, { force: true })
    await expect(queue.waitUntilFinished(id)).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
    expect(calls).toEqual(['undo charge 2', ...Array(5).fill('undo reserve 1')])
  }),
)

test(
  'a step in a catch block is undone, although the error was thrown again',
  onStore(async kafka => {
    const { queue, id, calls, undoable } = await saga(kafka, (step): unknown =>
      step
        .run('pack', () => Promise.reject(new UnrecoverableError('no box')))
        .catch(async error => {
          await undoable(step, 'hold')
          throw error
        }),
    )
    await expect(queue.waitUntilFinished(id)).rejects.toThrow('no box')
    expect(calls.slice(2)).toEqual(['hold', 'undo hold 3', ...undone.slice(2)])
  }),
)

test(
  'code that lacks an undo holds the job, and runs no step',
  onStore(async (kafka, { clock }) => {
    const { queue, id, calls, worker } = await saga(kafka, step => step.waitForEvent('go'))
    await clock.sleep(1_000)
    await worker.close()
    await queue.cancel(id)
    queue.worker((_, { step }) => step.run('other', () => calls.push('other')))
    await clock.sleep(60_000)
    expect((await queue.getJob(id))?.held).toMatchObject({ step: 'reserve', newStep: 'other' })
    expect(calls).toEqual(['reserve', 'charge'])
  }),
)

test(
  'a misplaced undo, or a step inside an undo, is an error',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 1, backoff: false })
    const one = () => 1
    const cases: Record<string, (step: Steps) => unknown> = {
      'undo must be a function': step => step.run('a', one, { undo: 'no' as never }),
      'give the undo to the outermost step': step =>
        step.run('a', () => step.run('b', one, { undo: one })),
      'an undo must not call a step': step =>
        step
          .run('a', one, { undo: () => step.run('b', one) })
          .then(() => Promise.reject(new Error())),
    }
    queue.worker((job, { step }) => cases[job.name]?.(step))
    for (const name of Object.keys(cases)) {
      await expect((await queue.add(name, {})).waitUntilFinished()).rejects.toThrow(name)
    }
    await expect(queue.cancel('a', { children: 'yes' as never })).rejects.toThrow(
      'children must be',
    )
  }),
)

test(
  'a cancellation with children reaches all generations, also after one without',
  onStore(async (kafka, { clock }) => {
    const [even, odd] = [
      await kafka.queue<number>('even', { partitions: 2 }),
      await kafka.queue<number>('odd'),
    ]
    const depths: number[] = []
    for (const [queue, other] of [
      [even, odd],
      [odd, even],
    ] as const) {
      queue.worker(async ({ data }, { step }) => {
        await step.run('own', () => 1, { undo: () => depths.push(data) })
        if (data === 2) await step.waitForEvent('never')
        else await Promise.all(['a', 'b'].map(name => step.invoke(name, other, data + 1)))
      })
    }
    const { id } = await even.add('root', 0)
    await clock.sleep(2_000)
    await even.cancel(id)
    await clock.sleep(2_000)
    expect(depths).toEqual([0])
    await even.cancel(id, { children: true })
    await clock.sleep(2_000)
    expect(depths.sort()).toEqual([0, 1, 1, 2, 2, 2, 2])
    expect((await even.getJobs({ state: 'cancelled' })).jobs).toHaveLength(5)
  }),
)

test(
  'a step that throws after an inner one has ended is undone',
  onStore(async kafka => {
    const { queue, id, calls, undoable } = await saga(kafka, (step): unknown =>
      undoable(step, 'pack', () =>
        step.run('box', () => 1).then(() => Promise.reject(new Error('no tape'))),
      ),
    )
    await expect(queue.waitUntilFinished(id)).rejects.toThrow('no tape')
    expect(calls.slice(2)).toEqual(['undo pack undefined', ...undone.slice(2)])
  }),
)

test(
  'an undo can use the limiter of step.withLimit',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 1 })
    let last: Promise<unknown> = Promise.resolve()
    const limit = (task: () => unknown) => {
      last = last.then(task)
      return last
    }
    queue.worker(async (_, { step }) => {
      await step.withLimit(limit, () => step.run('a', () => 1, { undo: () => limit(() => {}) }))
      throw new Error('declined')
    })
    await expect(
      (await queue.add('a', {})).waitUntilFinished({ timeoutMs: 5_000 }),
    ).rejects.toThrow('declined')
  }),
)
