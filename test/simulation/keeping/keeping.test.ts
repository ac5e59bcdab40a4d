// What is kept although a default limit has passed, what frees it, and what health says meanwhile.

import {
  DelayedError,
  type FlowJob,
  type Kafka,
  type Queue,
  UnrecoverableError,
} from '@klamm/client'
import type { JobQuery } from '@klamm/protocol/jobs'
import { expect, onTestFinished, test } from 'vitest'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import { digitCount } from '../../../packages/broker/src/jobs/table/core/key-parts.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { KafkaError } from '../../../packages/client/src/errors.ts'
import { Leaders } from '../../../packages/client/src/queue/store/leaders.ts'
import { readQueueWarnings } from '../../../packages/inspect/src/health/queues.ts'
import { Site } from '../definitions/site.ts'
import { method, type Undo } from '../mutations/patching.ts'
import { shopOn } from '../subscriptions/shop.ts'
import { dayMs } from './simulation.ts'

function scene(name: string, body: (kafka: Kafka, site: Site) => Promise<void>): void {
  test(name, () => {
    const site = new Site(undefined, [1], { 'log.retention.check.interval.ms': '3000' })
    return site.run(async () => body((await site.start()).kafka, site))
  })
}

async function afterDays(site: Site, days: number): Promise<void> {
  site.setDays(days)
  await site.sleep(15_000)
}

async function warningsOf(kafka: Kafka, queue: string): Promise<string> {
  const warnings: string[] = []
  await using core = kafka.core()
  await readQueueWarnings(core, queue, warnings)
  return warnings.join('\n')
}

/** Completes a job whose result is too large to copy to its seven dependents in `sums`. */
async function fanOut(kafka: Kafka, site: Site, opts: FlowJob['opts'] = {}) {
  const parts = await kafka.queue<string, string>('parts', { history: { count: 1 } })
  const sums = await kafka.queue('sums', { attempts: 1 })
  const refs = [...'1234567']
  const { jobs } = await kafka.addFlow([
    { ref: 'part', queue: parts, data: 'a', opts },
    ...refs.map(ref => ({ ref, queue: sums, dependsOn: ['part'] })),
  ])
  parts.worker(({ data }) => data.repeat(200_000))
  await site.sleep(1_000)
  return {
    ...{ parts, sums, part: jobs.part },
    trim: async () => void (await (await parts.add('other', '')).waitUntilFinished()),
    kept: async () => (await parts.getSummary()).keptResultBytes,
    /** What the first dependent finds. */
    read(): Promise<unknown> | undefined {
      sums.worker(async job => String((await job.dependencies()).part?.result).slice(0, 3))
      return jobs[1]?.waitUntilFinished()
    },
  }
}

scene('a parent gets more results than it can copy and the history can hold', async kafka => {
  const queue = await kafka.queue<undefined, unknown>('parts', { history: { bytes: 2 ** 20 } })
  const refs = Array.from({ length: 17 }, (_, i) => `${i}`)
  const { jobs } = await kafka.addFlow([
    ...refs.map(ref => ({ ref, queue })),
    { ref: 'sum', queue, dependsOn: refs, opts: { jobId: 'sum' } },
  ])
  queue.worker(async job => {
    if (job.name !== 'sum') return 'x'.repeat(900_000)
    return Object.values(await job.dependencies()).map(({ result }) => String(result).length)
  })
  expect(await jobs.sum.waitUntilFinished()).toEqual(refs.map(() => 900_000))
  expect((await queue.getSummary()).keptResultBytes).toBeUndefined()
})

scene('a dependent gets its own result after a later job has taken the id', async (kafka, site) => {
  const { parts, read } = await fanOut(kafka, site, { jobId: 'part', dedupFor: 'finished' })
  await (await parts.add('part', 'b', { jobId: 'part' })).waitUntilFinished()
  expect(await read()).toBe('aaa')
})

scene('running parents with one id each get their own dependencies', async (kafka, site) => {
  const queue = await kafka.queue('parts')
  const seen: string[] = []
  const { promise, resolve } = Promise.withResolvers<void>()
  queue.worker(
    async job => {
      if (job.name === 'sum')
        seen.push(await promise.then(job.dependencies).then(Object.keys).then(String))
    },
    { concurrency: 3 },
  )
  for (const ref of ['first', 'second']) {
    const sum = { ref: 'sum', queue, dependsOn: [ref], opts: { jobId: 'sum', dedupFor: 0 } }
    await kafka.addFlow([{ ref, queue }, sum])
    await site.sleep(1_000)
  }
  resolve()
  await site.sleep(1_000)
  expect(seen.sort()).toEqual(['first', 'second'])
})

scene('the result of a duplicate stays for the dependents of both flows', async (kafka, site) => {
  const first = await fanOut(kafka, site, { jobId: 'part' })
  await first.sums.drain()
  await site.sleep(1_000)
  const { trim, read } = await fanOut(kafka, site, { jobId: 'part' })
  await trim()
  expect(await read()).toBe('aaa')
})

scene('a result stays for dead dependents, until they are discarded', async (kafka, site) => {
  const { sums, trim, kept } = await fanOut(kafka, site)
  await trim()
  sums.worker(() => Promise.reject(new Error('a bug')))
  await site.sleep(5 * 60_000)
  expect(await kept()).toBeGreaterThan(200_000)
  await sums.deadLetters.remove({ all: true })
  await site.sleep(1_000)
  expect(await kept()).toBeUndefined()
})

scene("a result goes when its dependents' queue has been deleted", async (kafka, site) => {
  const { parts, sums, part, kept } = await fanOut(kafka, site)
  await parts.remove(part.id)
  expect(await kept()).toBeGreaterThan(200_000)
  await sums.delete()
  await site.sleep(3 * 60_000)
  expect(await kept()).toBeUndefined()
})

scene('an erasure takes a kept result, and its dependents then fail', async (kafka, site) => {
  const { parts, part, trim, kept, read } = await fanOut(kafka, site)
  await trim()
  await parts.erase({ id: part.id })
  expect(await kept()).toBeUndefined()
  await expect(read()).rejects.toThrow("the result of the dependency 'part' is missing")
})

scene(
  'a result that could not be stored fails a dependent, unless that expects failures',
  async kafka => {
    const queue = await kafka.queue('parts', { attempts: 1 })
    const { jobs } = await kafka.addFlow([
      { ref: 'huge', queue },
      { ref: 'sum', queue, dependsOn: ['huge'] },
      { ref: 'cleanup', queue, dependsOn: ['huge'], onDependencyFailure: 'run' },
    ])
    const worker = queue.worker(job =>
      job.name === 'huge' ? 'x'.repeat(1_100_000) : job.dependencies(),
    )
    worker.on('error', () => {})
    await expect(jobs.sum.waitUntilFinished()).rejects.toThrow("dependency 'huge' is missing")
    expect(await jobs.cleanup.waitUntilFinished()).toMatchObject({
      huge: { error: expect.any(String) },
    })
  },
)

async function kill(queue: Queue<string>, count: number, bytes = 0): Promise<void> {
  const worker = queue.worker(() => Promise.reject(new UnrecoverableError('no')))
  for (let i = 0; i < count; i++)
    await (await queue.add('job', 'x'.repeat(bytes))).waitUntilFinished().catch(() => {})
  await worker.close()
}

scene('dead letters expire only after a time that somebody has chosen', async (kafka, site) => {
  const [kept, chosen, overridden] = [
    await kafka.queue<string>('kept'),
    // The topic of each queue has this retention.
    await kafka.queue<string>('chosen', { deadLetterRetention: 14 * dayMs }),
    await kafka.queue<string>('overridden'),
  ]
  await overridden.overrideSettings({ deadLetterRetention: 14 * dayMs })
  const all = [kept, chosen, overridden]
  for (const queue of all) await kill(queue, 1)
  await afterDays(site, 15)
  const counts = await Promise.all(all.map(queue => queue.getJobCounts()))
  expect(counts.map(({ dead }) => dead)).toEqual([1, 0, 0])
  const settings = await Promise.all(all.map(queue => queue.getSettings()))
  expect(settings.map(each => each.deadLetterRetention)).toEqual([
    undefined,
    14 * dayMs,
    14 * dayMs,
  ])
})

scene('health says how much space dead letters take, and how to free it', async kafka => {
  const queue = await kafka.queue<string>('mail')
  await kill(queue, 50, 60_000)
  expect(await warningsOf(kafka, 'mail')).toMatch(
    /^queue mail: it has 50 dead letters .* about [34] MiB; .* klamm queue discard mail --all/,
  )
})

scene('a rate limit below the number of partitions is refused', async kafka => {
  const limiter = { max: 2, duration: 60_000 }
  const refusal = 'its limiter.max of 2 cannot be divided among 4 partitions'
  await expect(kafka.queue('mail', { partitions: 4, limiter })).rejects.toThrow(refusal)
  await kafka.queue('mail', { limiter })
  await expect(kafka.queue('mail', { partitions: 4 })).rejects.toThrow(refusal)
  const queue = await kafka.queue('mail', { partitions: 4, limiter: false })
  await expect(kafka.queue('mail', { limiter })).rejects.toThrow(refusal)
  await expect(queue.overrideSettings({ limiter })).rejects.toThrow(refusal)
})

scene('the default retention waits for events that were passed over', async (kafka, site) => {
  const shop = await shopOn(site)
  const start = async () => (await kafka.admin().fetchTopicOffsets('orders'))[0]?.low
  await shop.deploy()
  await shop.publish('placed 1', 'paid 2', 'placed 3')
  await afterDays(site, 8)
  expect(await start()).toBe(1)
  expect(site.notices.join()).toMatch(/subscription orders:billing keeps 1 MiB .* passed over/)
  await shop.billing.dropPassedOver()
  await site.sleep(10_000)
  expect([await start(), site.notices]).toEqual([3, []])
})

for (const [name, value, low] of [
  ['retention.ms', 7 * dayMs, 3],
  ['retention.bytes', 1, 2],
] as const) {
  scene(`a ${name} that somebody has set waits for no subscription`, async (kafka, site) => {
    const shop = await shopOn(site)
    await shop.deploy()
    for (const event of ['paid 1', 'paid 2', 'paid 3']) await shop.publish(event)
    await afterDays(site, 8)
    const start = async () => (await kafka.admin().fetchTopicOffsets('orders'))[0]?.low
    expect(await start()).toBe(0)
    const resources = [{ type: 'topic', name: 'orders', configs: { [name]: value } }] as const
    await kafka.admin().alterConfigs({ resources })
    await site.sleep(10_000)
    expect(await start()).toBe(low)
  })
}

/** A leader of the last release drops the timers of readers. */
function dropReaderTimers(): Undo {
  const undo = method(Rows.prototype, 'set', original => {
    return function (key, value) {
      const isAsk = key[0] === kinds.timer && key[1 + digitCount] === kinds.reader
      return isAsk ? 0 : original.call(this, key, value)
    }
  })
  onTestFinished(undo)
  return undo
}

scene('a new leader frees a result whose timer an earlier one has dropped', async (kafka, site) => {
  const undo = dropReaderTimers()
  const { parts, sums, part, kept } = await fanOut(kafka, site)
  undo()
  await parts.remove(part.id)
  await sums.delete()
  await site.sleep(3 * 60_000)
  expect(await kept()).toBeGreaterThan(200_000)
  site.cluster.crash(1, 'process')
  site.cluster.start(1)
  await site.sleep(2 * 60_000)
  expect(await kept()).toBeUndefined()
})

scene('a dependent with an id waits until its leader can find its results', async (kafka, site) => {
  // As a leader of the last release responds.
  const undo = method(Leaders.prototype, 'query', original => {
    return async function (this: Leaders, partition: number, query: JobQuery) {
      if (query.op !== 'dependencies') return await original.call(this, partition, query)
      if (query.number === undefined) return { items: [] }
      throw new KafkaError('INVALID_REQUEST', 'unknown field')
    } as typeof original
  })
  onTestFinished(undo)
  const queue = await kafka.queue('parts', { attempts: 1 })
  const { jobs } = await kafka.addFlow([
    { ref: 'part', queue },
    { ref: 'sum', queue, dependsOn: ['part'], opts: { jobId: 'sum' } },
  ])
  queue.worker(async job => (job.name === 'sum' ? (await job.dependencies()).part?.result : 7))
  await site.sleep(65_000)
  expect(await queue.getJob('sum')).toMatchObject({ state: 'delayed', attemptsMade: 0 })
  undo()
  expect(await jobs.sum.waitUntilFinished()).toBe(7)
})

for (const [missed, waiting] of [
  [undefined, 1],
  ['skip', 0],
  ['all', 3],
] as const) {
  scene(
    `a cron record with missed: ${missed} leaves ${waiting} runs waiting`,
    async (kafka, site) => {
      const queue = await kafka.queue('reports', { partitions: 3 })
      const headers = { 'klamm.cron': '*/2 * * * *', ...(missed && { 'klamm.missed': missed }) }
      const messages = [{ key: 'scheduler:report', value: '1', headers }]
      await kafka.producer().send({ topic: 'reports.later', messages })
      await site.sleep(7.5 * 60_000)
      expect((await queue.getJobCounts()).waiting).toBe(waiting)
      const seen: string[] = []
      queue.worker(job => void seen.push(JSON.stringify(job.headers)))
      await site.sleep(4 * 60_000)
      expect(seen).toHaveLength(waiting + 2)
      expect(seen.join()).not.toContain('missed')
    },
  )
}

for (const [missed, runs] of [
  ['once', 1],
  ['skip', 1],
  ['all', 8],
] as const) {
  scene(
    `a scheduler with missed: ${missed} keeps ${runs} runs while its handler asks to run later`,
    async (kafka, site) => {
      const queue = await kafka.queue('reports', { partitions: 1 })
      let [isDown, sent] = [true, 0]
      queue.worker(
        async () => {
          // Some ticks find the job active.
          await site.sleep(25_000)
          if (isDown) throw new DelayedError(20_000)
          sent += 1
        },
        { concurrency: 10 },
      )
      await queue.upsertJobScheduler('report', { every: 60_000, missed }, { name: 'report' })
      while ((await queue.getJobCounts()).active === 0) await site.sleep(1_000)
      await site.sleep(5.5 * 60_000)
      // A job that has run is not deleted as a missed one.
      await queue.pause()
      await site.sleep(2 * 60_000)
      const { waiting, delayed, active } = await queue.getJobCounts()
      expect(waiting + delayed + active).toBe(runs)
      isDown = false
      await queue.resume()
      await site.sleep(28_000)
      expect(sent).toBe(runs)
      await site.sleep(2 * 60_000)
      expect(sent).toBe(runs + 2)
    },
  )
}

for (const missed of ['once', 'skip'] as const) {
  scene(
    `a scheduler with missed: ${missed} keeps one run of a slow handler that asks to run later`,
    async (kafka, site) => {
      const queue = await kafka.queue('reports', { partitions: 1 })
      let isDown = true
      const sent: string[] = []
      queue.worker(
        async job => {
          await site.sleep(isDown ? 150_000 : 0)
          if (isDown) throw new DelayedError(20_000)
          sent.push(job.id)
        },
        { concurrency: 20 },
      )
      await queue.upsertJobScheduler('report', { every: 60_000, missed }, { name: 'report' })
      await site.sleep(12 * 60_000)
      const { waiting, delayed, active } = await queue.getJobCounts()
      expect(waiting + delayed + active).toBe(1)
      isDown = false
      await site.sleep(6 * 60_000)
      expect(sent.length).toBeGreaterThan(3)
    },
  )
}
