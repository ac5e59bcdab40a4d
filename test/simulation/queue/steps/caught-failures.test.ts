// A handler catches a step's error, calls another step, and throws an error of its own.

import { DelayedError, UnrecoverableError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { withBuilds } from '../builds.ts'

test.for([
  ['a delay with that cause', 2, cause => new DelayedError('5s', { cause })],
  ['an error with that cause', 2, cause => new Error('sync failed', { cause })],
  ['a delay without a cause', 1, () => new DelayedError('5s')],
  ['an error without a cause', 1, () => new Error('sync failed')],
] satisfies [string, number, (cause: unknown) => Error][])(
  'after %s, the step has %i calls, or a warning names it',
  ([name, expected, wrap]) =>
    withBuilds({}, async ({ deploy, add, act }) => {
      using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
      let calls = 0
      await deploy(step =>
        step
          .run(name, () => ++calls > 1 || Promise.reject(new Error('down')))
          .catch(error => act(step, 'note').then(() => Promise.reject(wrap(error)))),
      )
      await add()
      const warning = [expect.stringContaining(name), { code: 'KLAMM_STEP_STAYS_FAILED' }]
      expect([calls, warn.mock.calls]).toEqual([expected, expected === 1 ? [warning] : []])
    }),
)

test.for([
  ['that has succeeded since', true, () => new DelayedError('5s')],
  ['in a job that gives up', false, () => new UnrecoverableError('refused')],
] as const)('no warning names a failed step %s', ([name, triesAgain, error]) =>
  withBuilds({}, async ({ deploy, add }) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    let calls = 0
    await deploy(async step => {
      const run = () => step.run(name, () => ++calls > 1 || Promise.reject(new Error('down')))
      await run().catch(() => triesAgain && run())
      await step.sleep('wait', 1_000)
      throw error()
    })
    await add()
    expect([calls, warn.mock.calls]).toEqual([triesAgain ? 2 : 1, []])
  }),
)
