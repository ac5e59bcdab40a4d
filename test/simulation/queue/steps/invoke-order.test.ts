// A step that follows a `step.invoke` with a `jobId` can address the child.

import { expect, test } from 'vitest'
import { onStore } from '../world.ts'

test.for([
  ['cancel', 'ERR_JOB_FAILED'],
  ['signal', 'signalled'],
])('a step can %s a child whose queue the worker has yet to open', ([action, result]) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    const children = await world.client().queue('children')
    children.worker((_, { step }) => step.waitForEvent('go', { timeout: 5_000 }))
    queue.worker(async (_, { step }) => {
      const child = step.invoke('child', 'children', 1, { jobId: 'c' }).catch(error => error.code)
      await step.run('quick', () => 1)
      await step.run('change', async () => {
        await (action === 'cancel' ? children.cancel('c') : children.signal('c', 'go', result))
      })
      return await child
    })
    expect(await (await queue.add('a', 1)).waitUntilFinished()).toBe(result)
  })(),
)
