// The queue option `steps`.

import { deserialize, serialize } from 'node:v8'
import type { JobHandler, Serde } from '@klamm/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Operations } from '../../../../packages/client/src/queue/store/operations.ts'
import { onStore } from '../world.ts'

const flipped = (bytes: Uint8Array): Uint8Array => Uint8Array.from(bytes, byte => byte ^ 0x55)
const steps: Serde<unknown> = {
  serialize: value => flipped(serialize(value)),
  deserialize: bytes => deserialize(flipped(bytes)),
}

test(
  'values, signals and errors reach the brokers only through the serializer, and are replayed',
  onStore(async (kafka, { clock }) => {
    const sent = vi.spyOn(Operations.prototype, 'enqueue')
    onTestFinished(() => sent.mockRestore())
    const queue = await kafka.queue('q', { steps, result: steps })
    const fail = (message: string) => () => {
      throw Object.assign(new Error(message), { code: 'secret' })
    }
    queue.worker(async (job, { step }) => {
      if (job.name === 'child') return 'secret'
      return [
        await step.run('value', () => new Set(['secret'])),
        await step.run('nothing', () => {}),
        await step.run('error', fail('secret'), { attempts: 2 }).catch(error => error.message),
        await step.run('long', fail('語'.repeat(15_000))).catch(error => error.code),
        await step.invoke('child', 'q', {}),
        await step.waitForEvent('go'),
      ]
    })
    const job = await queue.add('job', {})
    await clock.sleep(10_000)
    await queue.signal(job.id, 'go', 'secret')
    const expected = [new Set(['secret']), undefined, ...Array(4).fill('secret')]
    expect(await job.waitUntilFinished()).toEqual(expected)
    expect((await queue.getJob(job.id))?.steps[0]?.value).toEqual(expected[0])
    const text = JSON.stringify(
      sent.mock.calls.map(([, operation]) => operation),
      (key, value) => (key === 'value' ? Buffer.from(value, 'base64').toString() : value),
    )
    expect(text).toMatch(/"endStep".*"signal"/)
    expect(text).not.toContain('secret')
  }),
)

test(
  'a job goes on when the serializer is added, and takes no other path in a worker without it',
  onStore(async (kafka, world) => {
    const plain = await kafka.queue('q', { backoff: false })
    const queue = await world.client().queue('q', { steps })
    const handler: JobHandler = async (_job, { step }) => [
      await step.run('a', () => 'a'),
      await step.waitForEvent('b'),
      await step.run('c', () => 'c').catch(() => 'caught'),
      await step.waitForEvent('d'),
    ]
    const { id } = await plain.add('job', {})
    for (const [each, signal] of [
      [plain, 'b'],
      [queue, 'd'],
      [plain, ''],
    ] as const) {
      const worker = each.worker(handler)
      await world.clock.sleep(5_000)
      await worker.close()
      if (signal) await plain.signal(id, signal, signal)
    }
    expect((await plain.getJob(id))?.held?.error).toContain('open the queue with the option steps')
    queue.worker(handler)
    expect(await queue.waitUntilFinished(id)).toEqual(['a', 'b', 'c', 'd'])
  }),
)
