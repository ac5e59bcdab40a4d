// Steps below klamm.version 5, and between today's workers and those of 0.3.0.

import type { JobContext, Queue } from '@klamm/client'
import type { ClaimJobsResult } from '@klamm/protocol/jobs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MetadataImage } from '../../../packages/broker/src/metadata/index.ts'
import { Leaders } from '../../../packages/client/src/queue/store/leaders.ts'
import { onStore } from '../queue/world.ts'

/** A client that ignores what 0.3.0 does not know of a claim. It then sends only what that did. */
function actAsOld(isOld: (clientId: string) => boolean): string[] {
  const { send } = Leaders.prototype
  const bodies: string[] = []
  const spy = vi.spyOn(Leaders.prototype, 'send')
  spy.mockImplementation(async function (this: Leaders, api, partition, body, options) {
    const result = (await send.call(this, api, partition, body, options)) as ClaimJobsResult
    if (!isOld(this.core.clientId)) return result
    bodies.push(body(0) as string)
    if (result?.lockMs === undefined) return result
    const jobs = result.jobs.map(({ stepEnds: _, patienceMs: _patienceMs, ...job }) => ({
      ...job,
      steps: job.steps?.map(({ name, kind, startedAt, endedAt, until, value, error, child }) => {
        return { name, kind, startedAt, endedAt, until, value, error, child }
      }),
    }))
    return { ...result, jobs, numbersSteps: undefined, stepped: undefined }
  })
  onTestFinished(() => spy.mockRestore())
  return bodies
}

const newFields = /"(endStep|startWaits|wake|after|gapMs|repeats|until|stored)"/

function handlerOf(effects: string[], labels: Queue) {
  return async (_: unknown, { step }: JobContext) => {
    const run = (name: string, failures = 0) =>
      step.run(name, () => {
        effects.push(name)
        if (effects.filter(each => each === name).length <= failures) throw new Error('not yet')
        return name
      })
    const invoice = await run('invoice', 1).catch(() => run('invoice', 1))
    const winner = await Promise.race([step.waitForEvent('paid'), step.sleep('patience', 10_000)])
    await step.sleepUntil('past', 0)
    await step.sleep('rest', 10_000)
    return [invoice, winner ?? 'late', await step.invoke('label', labels), await run('ship', 1)]
  }
}

test.each([0b000, 0b001, 0b010, 0b011, 0b100, 0b101, 0b110])(
  'a job passes between workers of both releases in the pattern %i',
  pattern =>
    onStore(async (kafka, world) => {
      const bodies = actAsOld(clientId => clientId === 'old')
      const old = world.client({ clientId: 'old' })
      const labels = await kafka.queue('labels')
      labels.worker(() => 'label')
      const queues = [await old.queue('orders', { backoff: false }), await kafka.queue('orders')]
      const effects: string[] = []
      const job = await (queues[1] as Queue).add('a', 1)
      for (let turn = 0; turn < 3; turn++) {
        await using _ = (queues[(pattern >> turn) & 1] as Queue).worker(handlerOf(effects, labels))
        await world.clock.sleep(turn === 2 ? 15_000 : 8_000)
        if (turn === 1) await queues[0]?.signal(job.id, 'paid', 'too late')
      }
      expect(await job.waitUntilFinished()).toEqual(['invoice', 'late', 'label', 'ship'])
      expect(effects).toEqual(['invoice', 'invoice', 'ship', 'ship'])
      expect(bodies.filter(body => newFields.test(body))).toEqual([])
    })(),
)

test(
  'below klamm.version 5 output is refused',
  onStore(async kafka => {
    const { featureLevel } = MetadataImage.prototype
    const level = vi.spyOn(MetadataImage.prototype, 'featureLevel')
    level.mockImplementation(function (this: MetadataImage, name) {
      // Clients are told the contents of this map.
      ;(this.features as Map<string, number>).set('klamm.version', 4)
      return featureLevel.call(this, name)
    })
    onTestFinished(() => level.mockRestore())
    // The brokers read the level when a queue is created.
    await kafka.queue('earlier')
    const queue = await kafka.queue('chat')
    queue.worker(job => job.write('a').catch(({ message }) => message)).on('error', () => {})
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished()).toMatch(/^job.write needs klamm.version 5/)
    await expect(queue.output(job.id).next()).rejects.toThrow('needs klamm.version 5')
  }),
)

test(
  'below klamm.version 5 nothing new is sent, and a step has its own attempts in memory',
  onStore(async (kafka, world) => {
    const { featureLevel } = MetadataImage.prototype
    const level = vi.spyOn(MetadataImage.prototype, 'featureLevel')
    level.mockImplementation(function (this: unknown, name) {
      return name === 'klamm.version' ? 4 : featureLevel.call(this, name)
    })
    const send = vi.spyOn(Leaders.prototype, 'send')
    onTestFinished(() => void [level.mockRestore(), send.mockRestore()])
    const [queue, labels] = [await kafka.queue('orders'), await kafka.queue('labels')]
    labels.worker(() => 'label')
    let charges = 0
    queue.worker(async (job, context) => [
      await context.step.run('own', ({ attempt }) => (attempt < 3 ? JSON.parse('{') : attempt), {
        attempts: 3,
      }),
      await context.step
        .run('charge', () => (++charges < 2 ? JSON.parse('{') : charges))
        .finally(() => context.step.run('unlock', () => 1)),
      ...(await handler(job, context)),
    ])
    const handler = handlerOf([], labels)
    const job = await queue.add('a', 1)
    await world.clock.sleep(1_000)
    await queue.signal(job.id, 'paid', 'paid')
    expect(await job.waitUntilFinished()).toEqual([3, 2, 'invoice', 'paid', 'label', 'ship'])
    const bodies = send.mock.calls.map(([, , body]) => body(0) as string)
    expect(bodies.filter(body => newFields.test(body))).toEqual([])
  }),
)
