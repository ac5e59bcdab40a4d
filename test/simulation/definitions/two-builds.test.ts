// Whose settings and schedulers apply when processes with and without a worker have other builds.

import { defineQueue } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { deploy, handlers, jobs, nightly, onSite, rate } from './deploying.ts'
import { queueName, type Site } from './site.ts'

const before = { ...rate(1_000), schedulers: {} }
const after = { ...rate(5), schedulers: { nightly } }

async function work(site: Site, options: object) {
  const process = await site.start()
  const mail = defineQueue(queueName, { jobs, client: process.kafka, ...options })
  await mail.worker(handlers)
  return { ...process, mail }
}

async function inEffect(site: Site) {
  const queue = await site.operator()
  const { limiter } = await queue.getSettings()
  return [Object(limiter).max, ...(await queue.getJobSchedulers()).map(({ id }) => id)]
}

test(
  'an API or a script of the build before changes nothing, also while the worker is down',
  onSite(async site => {
    const worker = await work(site, after)
    worker.node.crash()
    const api = await deploy(site, before)
    await api.mail.add('send')
    const script = await site.start()
    await script.kafka.queue(queueName, rate(7))
    expect(await inEffect(site)).toEqual([5, 'nightly'])
    await site.sleep(200_000)
    expect(await inEffect(site)).toEqual([5, 'nightly'])
    expect(api.lines.join()).toMatch(/limiter is .* a worker has declared.*schedulers of this/)
    expect(script.lines.join()).toContain('a worker has declared that')
  }),
)

test(
  "a worker's rollback applies before it works",
  onSite(async site => {
    await work(site, after)
    await site.operator()
    const { lines } = await work(site, before)
    expect(await inEffect(site)).toEqual([1_000])
    await site.sleep(100_000)
    expect(await inEffect(site)).toEqual([1_000])
    expect(lines.join()).not.toContain('this process has none')
  }),
)

test(
  "the settings of kafka.queue apply once it has a worker, and an operator's until a deploy",
  onSite(async site => {
    await work(site, rate(5))
    await (await site.start()).kafka.queue(queueName, { ...rate(9), isOverride: false })
    await site.sleep(100_000)
    expect(await inEffect(site)).toEqual([9])
    await work(site, rate(6))
    expect(await inEffect(site)).toEqual([6])
    const plain = await (await site.start()).kafka.queue(queueName, rate(7))
    plain.worker(() => {})
    await site.sleep(40_000)
    expect(await inEffect(site)).toEqual([7])
  }),
)

test(
  'a worker decides although an API has started later and opened the queue first',
  onSite(async site => {
    const { kafka: client } = await site.start()
    await deploy(site, before)
    await defineQueue(queueName, { jobs, client, ...after }).worker(handlers)
    await site.sleep(100_000)
    expect(await inEffect(site)).toEqual([5, 'nightly'])
  }),
)

test(
  'a scheduler that returns adds the ticks that it has missed, and none twice',
  onSite(async site => {
    const schedulers = { nightly: { ...nightly, missed: 'all', overlap: 'allow' } } as const
    for (const each of [schedulers, {}, schedulers]) {
      await deploy(site, { schedulers: each })
      await site.sleep(45_000)
    }
    const { jobs: all } = await (await site.operator()).getJobs()
    const ticks = all.map(({ id }) => Number(id.split(':')[1])).sort()
    expect(ticks.length).toBeGreaterThan(12)
    expect(ticks).toEqual(ticks.map((_, i) => ticks[0]! + i * 10_000))
  }),
)

test.for([true, undefined])('a retry that a refinement rejects, with revalidate: %s', revalidate =>
  onSite(async site => {
    let calls = 0
    const { kafka: client } = await site.start()
    const send = { data: z.string().refine(() => calls === 0, 'unsubscribed'), revalidate }
    const mail = defineQueue(queueName, { jobs: { send }, client, schemaWait: '1m' })
    await mail.worker({
      send() {
        if (++calls === 1) throw new Error('the server is busy')
      },
    })
    const finished = (await mail.add('send', 'a@example.org')).waitUntilFinished()
    await (revalidate ? expect(finished).rejects.toThrow('unsubscribed') : finished)
    expect(calls).toBe(revalidate ? 1 : 2)
  })(),
)
