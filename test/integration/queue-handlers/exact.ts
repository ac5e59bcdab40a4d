// A definition with steps, and its handlers for a worker with threads.

import { defineQueue, typed } from '@klamm/client/queue'

class Declined extends Error {}
const decline = () => Promise.reject(new Declined())

export const options = {
  attempts: 1,
  jobs: { order: { signals: { go: typed<URL>() } }, child: {} },
} as const
const orders = defineQueue('exact-orders', options)

export default orders.threadHandler(
  {
    async order(_, { step }) {
      const signal = await step.waitForEvent('go')
      const value = await step.run('value', () => new URL(signal))
      const own = await step.run('own', decline).catch(error => error)
      const cause = await step.invoke('child', orders.jobs.child).catch(error => error.cause)
      return [signal.host, value.host, own instanceof Declined, cause instanceof Declined]
    },
    child: decline,
  },
  { errors: { Declined } },
)
