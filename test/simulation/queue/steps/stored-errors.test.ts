// The properties of a step's error that a replay gets.

import { expect, test, vi } from 'vitest'
import {
  restoreError,
  storeError,
} from '../../../../packages/client/src/queue/steps/stored-errors.ts'
import { onStore } from '../world.ts'

function filler(count: number, value: unknown): object {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`field${i}`, value]))
}

/** What the handler has caught in its first run, and in a replay. */
async function caught(thrown: Error): Promise<unknown[]> {
  const errors: unknown[] = []
  await onStore(async kafka => {
    const queue = await kafka.queue('orders')
    queue.worker(async (_, { step }) => {
      await step.run('insert', () => Promise.reject(thrown)).catch(error => errors.push(error))
      await step.sleep('rest', 1_000)
    })
    await (await queue.add('a', 1)).waitUntilFinished()
  })()
  return errors
}

test('a replay gets late and null properties, also those of a cause', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const own = { constraint: 'users_email', param: null }
  const cause = Object.assign(new Error('duplicate'), filler(14, undefined), own)
  const [, copy] = await caught(Object.assign(new Error('failed', { cause }), filler(20, 1), own))
  expect(copy).toMatchObject({ ...own, cause: own })
  expect(warn).not.toHaveBeenCalled()
})

test('a worker warns once of the properties that a copy lacks, which has no credentials', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const cause = Object.assign(new Error(), { config: { headers: { authorization: 'hunter2' } } })
  const thrown = Object.assign(new Error('no', { cause }), filler(12, 1), { dsn: 'hunter2' })
  expect(storeError(thrown)).not.toContain('hunter2')
  await caught(thrown)
  await caught(thrown)
  expect(warn.mock.calls).toEqual([
    [expect.stringMatching(/insert.*cause\.config, dsn/), { code: 'KLAMM_ERROR_PROPERTY' }],
  ])
})

test('an error with too much text keeps its first properties', () => {
  const thrown = Object.assign(new Error(), { status: 402 }, filler(99, 'x'.repeat(9_000)))
  expect(restoreError(storeError(thrown))).toMatchObject({ status: 402 })
})
