// One process of an application in one of its builds: ROLE BUILD BROKER. It prints its effects.

import { Kafka } from 'klamm'
import { defineQueue, defineTopic, typed } from 'klamm/queue'

const [role, build, broker] = process.argv.slice(2)
const common = { client: new Kafka({ brokers: [broker] }) }
const isOld = build === 'old'
const names = isOld ? ['placed'] : ['placed', 'refunded']
const each = value => Object.fromEntries(names.map(name => [name, value]))
const orders = defineTopic('orders', { ...common, events: each(typed()) })
const work = defineQueue('work', {
  ...common,
  jobs: { order: { signals: { delivered: typed() } }, tick: {} },
  attempts: 1,
  limiter: { max: isOld ? 1_000 : 5, duration: 1_000 },
  schedulers: { [isOld ? 'cleanup' : 'nightly']: { job: 'tick', every: '1s' } },
})

if (role === 'worker') {
  await orders.subscribe(
    'billing',
    each(({ name, data, isLate }) => console.log(`${name} ${data}${isLate ? ' late' : ''}`)),
  )
  await work.worker({
    tick: ({ id }) => console.log(id.split(':')[0]),
    async order(_, { step }) {
      const receipt = await step.run('charge', () => console.log('charged') ?? {}, {
        undo: () => console.log('undone'),
      })
      if (build === 'broken') console.log(receipt.card.brand)
      await step.waitForEvent('delivered')
      await step.run('confirm', () => console.log('confirmed'))
    },
  })
  console.log(`ready ${build}`)
} else {
  if (role === 'order') await work.add('order', undefined, { jobId: 'o1' })
  if (role === 'deliver') await work.jobs.order.signal('o1', 'delivered', true)
  if (role === 'publish')
    await orders.publishBulk(
      Array.from({ length: 50 }, (_, data) => ({ name: names.at(-1), data })),
    )
  if (role === 'settings') {
    const [{ limiter }, schedulers] = [await work.getSettings(), await work.getJobSchedulers()]
    console.log(`${limiter.max} ${schedulers.map(({ id }) => id)}`)
  }
  await Promise.all([work.close(), orders.close()])
}
