// The options `removedSteps` and `errors`, from a definition to its handlers.

import { json } from '@klamm/client'
import { defineMiddleware, defineQueue, type HandlerOf } from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import { explain } from '../../../../packages/inspect/src/index.ts'
import { onStore } from '../world.ts'

class Declined extends Error {}
const jobs = { order: {} }

test.for([
  [{ removedSteps: 'a' }, /removedSteps must be an array/],
  [{ addedSteps: [''] }, /addedSteps is not an option.*step.patched/],
  [{ jobs: { order: { removedSteps: [1] } } }, /removedSteps must be an array/],
  [{ errors: [Declined] }, /errors must be an object of classes/],
  [{ errors: { Declined: undefined } }, /errors.Declined must be a class/],
] as const)('%j is rejected', ([options, message]) => {
  expect(() => defineQueue('q', { jobs, ...(options as object) })).toThrow(message)
})

test.for([undefined, json()])('each run and each undo gets the same copies (%#)', serializer =>
  onStore(async client => {
    const name = serializer ? 'serialized' : 'plain'
    const options = { client, serializer, attempts: 1, jobs: { ...jobs, child: {} } }
    const orders = defineQueue(name, options)
    const [value, seen] = [{ at: new Date(1), ids: new Set([1n]) }, [] as unknown[]]
    const decline = () => Promise.reject(new Declined())
    const order: HandlerOf<typeof orders.jobs.order> = async (_, { step }) => {
      const copy = await step.run('a', () => value, { undo: stored => seen.push(stored) })
      seen.push(copy, await step.run('b', decline).catch(error => error.constructor))
      seen.push(await step.invoke('c', orders.jobs.child).catch(error => error.cause.constructor))
      await step.run('d', () => ({ at: new Declined() }))
    }
    await orders.worker({ order, child: decline }, { errors: { Declined } })
    await expect((await orders.add('order')).waitUntilFinished()).rejects.toThrow(
      /step d .*at: an instance of Declined/,
    )
    expect(seen).toEqual([value, Declined, value, Declined, Declined, value])
  })(),
)

test(
  'the options that have no effect are accepted, and rejectAfterUndo names its replacement',
  onStore(async client => {
    const idle = { continueAfterUndo: false, holdFailedReplays: true }
    const orders = defineQueue('orders', { client, jobs, replay: 'exact' })
    await orders.worker({ order: () => 1 }, idle)
    const queue = await client.queue('plain')
    queue.worker(() => 2, { ...idle, replay: 'exact' })
    expect(await (await orders.add('order')).waitUntilFinished()).toBe(1)
    expect(await (await queue.add('a', 1)).waitUntilFinished()).toBe(2)
    expect(() => queue.worker(() => 3, { rejectAfterUndo: true } as object)).toThrow('onRunEnd')
  }),
)

test(
  'a held job is explained, and removedSteps applies to its own job name',
  onStore(async (client, world) => {
    const deploy = async (pages: number, removedSteps: RegExp[]) => {
      const all = { ...jobs, other: { removedSteps } }
      const orders = defineQueue('orders', { client, jobs: all })
      await orders.worker(async (_, { step }) => {
        for (let i = 0; i < pages; i++) await step.run(`page-${i}`, () => i)
        await step.sleep('nap', 3_000)
      })
      return orders
    }
    const orders = await deploy(2, [])
    const [{ id }, other] = [await orders.add('order'), await orders.add('other')]
    await world.clock.sleep(1_000)
    await deploy(0, [/^page-/g])
    await other.waitUntilFinished()
    await world.clock.sleep(360_000)
    const held = { step: 'page-0', reason: 'missing' }
    expect(await orders.getJobStatus(id)).toEqual({ state: 'pending', held })
    await using core = client.core()
    const found = await explain(core, { kind: 'queue', name: 'orders', windowMs: 1_000 })
    expect(found.diagnosis.evidence[0]).toMatch(/^1 job .*"order".*"page-0"/)
    expect(found.diagnosis.nextStep).toContain('removedSteps')
    expect(found.others).toEqual([])
    await deploy(2, [])
    await orders.waitUntilFinished(id)
  }),
)

test(
  'a step without attempts left makes the attempt the last',
  onStore(async (client, world) => {
    const orders = defineQueue('orders', { client, jobs, backoff: false })
    const seen: unknown[] = []
    const note = defineMiddleware((job, _, next) =>
      next().finally(() => seen.push(job.isLastAttempt)),
    )
    const worker = await orders.worker(
      (job, { step }) =>
        step.run('a', () => Promise.reject(new Error()), {
          attempts: job.attemptsMade || undefined,
        }),
      { use: [note] },
    )
    worker.on('failed', job => seen.push(job.isLastAttempt))
    await orders.add('order')
    await world.clock.sleep(1_000)
    expect(seen).toEqual([false, false, true, true])
  }),
)

test(
  'a share consumer and a batch worker leave a job with steps to a worker that can replay it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q')
    const start = () => queue.worker((_, { step }) => step.sleep('nap', 3_000))
    const [first, job] = [start(), await queue.add('exact', 1)]
    await world.clock.sleep(1_000)
    await first.close()
    const other = vi.fn()
    void kafka.shareConsumer({ groupId: 'q', topics: ['q'] }).run({ eachMessage: other })
    await world.clock.sleep(20_000)
    queue.batchWorker(other, { size: 5 })
    await (await queue.add('plain', 2)).waitUntilFinished()
    expect(other).toHaveBeenCalledOnce()
    expect((await queue.getJob(job.id))?.held).toEqual({ reason: 'old_workers' })
    start()
    await job.waitUntilFinished()
  }),
)

test(
  'the error for a key names the option that a definition lacks',
  onStore(async client => {
    const added = defineQueue('orders', { client, jobs }).add('order', undefined, { key: 'k' })
    await expect(added).rejects.toThrow('requires ordered: true in defineQueue')
  }),
)
