// The option `undoOnError` of a step.

import { expect, test } from 'vitest'
import { onStore } from '../world.ts'

test.for([
  ['throws', true, [undefined]],
  ['uses up its attempts', true, [undefined]],
  ['is caught before a cancellation', true, [undefined]],
  ['succeeds in a retry', true, ['paid']],
  ['throws', false, []],
] as const)('a step that %s, with undoOnError: %s', ([how, undoOnError, expected]) =>
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('orders', { attempts: 2, backoff: false })
    const refunds: unknown[] = []
    queue.worker(async (job, { step }) => {
      const charge = (): string => {
        if (how === 'succeeds in a retry' && job.attemptsMade > 0) return 'paid'
        throw new Error('the client has timed out')
      }
      const charged = step.run('charge', charge, {
        attempts: how === 'uses up its attempts' ? 2 : undefined,
        undo: result => refunds.push(result),
        undoOnError,
      })
      await (how === 'is caught before a cancellation' ? charged.catch(() => {}) : charged)
      await step.waitForEvent('go')
    })
    const job = await queue.add('a', 1)
    await clock.sleep(5_000)
    await queue.cancel(job.id)
    await expect(job.waitUntilFinished()).rejects.toThrow(/timed out|cancelled/)
    expect(refunds).toEqual(expected)
  })(),
)

test.for([
  ['undoOnError must be', { undo() {}, undoOnError: 'yes' as never }],
  ['requires undo', { undoOnError: true }],
] as const)('a wrong undoOnError is refused: %s', ([message, options]) =>
  onStore(async kafka => {
    const queue = await kafka.queue('orders')
    queue.worker((_, { step }) => step.run('charge', () => 1, options))
    await expect((await queue.add('a', 1)).waitUntilFinished()).rejects.toThrow(message)
  })(),
)
