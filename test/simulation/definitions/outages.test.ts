// What callers and closing workers learn while the cluster is away.

import { addFlow, defineQueue, defineTopic, typed } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { onSite } from './deploying.ts'
import type { Site } from './site.ts'

const jobs = { send: { signals: { go: typed<number>() } } }
const events = { placed: typed<number>() }

async function service(site: Site, options: { sendTimeout?: '2s' | false } = {}) {
  const { kafka: client, lines } = await site.start()
  const mail = defineQueue('mail', { client, jobs, ...options })
  const orders = defineTopic('orders', { client, events, ...options })
  const callAll = (): Promise<unknown>[] => [
    mail.add('send'),
    mail.jobs.send.add(),
    mail.addBulk([{ name: 'send' }]),
    mail.signal('a', 'go', 1),
    mail.jobs.send.signal('a', 'go', 1),
    addFlow([{ ref: 'a', queue: mail.jobs.send }]),
    orders.publish('placed', 1),
    orders.publishBulk([{ name: 'placed', data: 1 }]),
  ]
  return { mail, orders, lines, callAll }
}

function errorsOf(calls: Promise<unknown>[]): unknown[] {
  const errors: unknown[] = []
  for (const call of calls) call.catch(({ code, mayBeStored }) => errors.push([code, mayBeStored]))
  return errors
}

test.each([
  [{}, 8],
  [{ sendTimeout: false }, 0],
] as const)('with %j, %i calls reject after 15 s, and may be stored', (options, count) =>
  onSite(async site => {
    const { callAll } = await service(site, options)
    await Promise.all(callAll())
    site.cluster.crash(1, 'process')
    const errors = errorsOf(callAll())
    await site.sleep(14_900)
    expect(errors).toEqual([])
    await site.sleep(200)
    expect(errors).toEqual(Array(count).fill(['ERR_DELIVERY_TIMEOUT', true]))
  })(),
)

test(
  'a call that has reported that nothing was sent stores nothing later',
  onSite(async site => {
    const { mail, orders, callAll } = await service(site, { sendTimeout: '2s' })
    site.cluster.crash(1, 'process')
    const errors = errorsOf(callAll())
    await site.sleep(2_100)
    expect(errors).toEqual(Array(8).fill(['ERR_DELIVERY_TIMEOUT', false]))
    site.cluster.start(1)
    await site.sleep(30_000)
    expect(await mail.getJobCounts()).toMatchObject({ waiting: 0 })
    expect(await orders.publish('placed', 1)).toMatchObject({ offset: 0 })
  }),
)

test.each([0, -1, 1.5, Infinity, true, null, 'soon'])('sendTimeout: %s is refused', given => {
  const sendTimeout = given as never
  expect(() => defineQueue('mail', { jobs, sendTimeout })).toThrow('sendTimeout')
  expect(() => defineTopic('orders', { events, sendTimeout })).toThrow('sendTimeout')
})

test.each([true, false])('a closing worker names unconfirmed results (outage: %s)', isAway =>
  onSite(async site => {
    const { mail, lines } = await service(site)
    const ids = ['logs', 'returns', 'throws']
    for (const jobId of ids) await mail.add('send', undefined, { jobId })
    const worker = await mail.worker(
      {
        async send(job) {
          await site.sleep(2_000)
          if (job.id === 'logs') void job.log('the outcome waits for this line')
          if (job.id === 'throws') throw new Error('no')
        },
      },
      { concurrency: 3 },
    )
    await site.sleep(1_000)
    if (isAway) site.cluster.crash(1, 'process')
    await worker.close({ timeoutMs: 5_000 })
    const named = lines.filter(line => line.startsWith('jobs may run again'))
    expect(named).toEqual(isAway ? [expect.stringContaining(ids.join())] : [])
  })(),
)
