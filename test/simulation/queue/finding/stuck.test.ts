// The brokers' verdict on whether a queue is stuck, which the console, the CLI and an alert show.

import type { Job, JobContext, JobOptions, Kafka, Queue, QueueOptions } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test, vi } from 'vitest'
import { StoreLeader } from '../../../../packages/broker/src/jobs/serving/store-leader.ts'
import { kinds } from '../../../../packages/broker/src/jobs/state/keys.ts'
import { closeStatistics } from '../../../../packages/broker/src/jobs/state/statistics.ts'
import { explain } from '../../../../packages/inspect/src/explain/explain.ts'
import { aborted, onStore } from '../world.ts'

const minute = 60_000

interface Scene {
  readonly queue: Queue
  readonly world: Simulation
  add(count: number, opts?: JobOptions): Promise<unknown>
}

type Case = readonly [
  expected: object | undefined,
  QueueOptions,
  (scene: Scene) => Promise<unknown>,
]

const progress = (world: Simulation) => async (job: Job) => {
  for (let i = 0; i < 30; i++) await Promise.all([job.updateProgress(i), world.clock.sleep(minute)])
}
const hang = (_: unknown, { signal }: JobContext) => aborted(signal)
const fail = (): never => {
  throw new Error('refused')
}

const cases: Record<string, Case> = {
  hanging: [
    { reason: 'hanging', jobs: 18 },
    { partitions: 3 },
    async ({ queue, add }) => {
      await add(20)
      queue.worker(hang, { concurrency: 2 })
    },
  ],
  'hanging-in-another-partition': [
    { reason: 'hanging', jobs: 5 },
    { partitions: 3 },
    async ({ queue, add, world }) => {
      queue.worker(hang, { concurrency: 1 })
      await add(1, { group: 'a' })
      await world.clock.sleep(2_000)
      await add(5, { group: 'b' })
    },
  ],
  'hanging-at-its-concurrency': [
    { reason: 'hanging', jobs: 4 },
    { concurrency: 1 },
    async ({ queue, add }) => {
      queue.worker(hang, { concurrency: 5 })
      await add(5)
    },
  ],
  paused: [{ reason: 'paused', jobs: 3 }, {}, ({ queue, add }) => queue.pause().then(() => add(3))],
  unattended: [{ reason: 'no_workers', jobs: 3 }, { partitions: 2 }, ({ add }) => add(3)],
  'paused-worker': [
    { reason: 'unclaimed', jobs: 3 },
    {},
    async ({ queue, add, world }) => {
      const worker = queue.worker(() => {})
      await world.clock.sleep(2_000)
      await worker.pause()
      await world.clock.sleep(2_000)
      await add(3)
    },
  ],
  'hanging-tenant': [
    { reason: 'group_hanging', jobs: 3, group: 'acme' },
    { groups: { concurrency: 1 } },
    async ({ queue, add }) => {
      queue.worker((job, context) => job.group === 'acme' && hang(job, context), { concurrency: 4 })
      await Promise.all([add(4, { group: 'acme' }), add(4, { group: 'other' })])
    },
  ],
  'failing-key': [
    { reason: 'group_failing', jobs: 2, group: 'k' },
    { ordered: true, attempts: 100, backoff: { type: 'fixed', delay: minute } },
    async ({ queue, add }) => {
      queue.worker(fail).on('failed', () => {})
      await add(3, { key: 'k' })
    },
  ],
  'failing-step': [
    { reason: 'group_failing', jobs: 2, group: 'k' },
    { ordered: true },
    async ({ queue, add }) => {
      const options = { attempts: 100, backoff: { type: 'fixed', delay: minute } } as const
      queue.worker((_, { step }) => step.run('send', fail, options))
      await add(3, { key: 'k' })
    },
  ],
  'paused-tenant': [
    { reason: 'group_paused', jobs: 2, group: 'acme' },
    { groups: { limiter: { max: 1, duration: 60 * minute } } },
    async ({ queue, add }) => {
      queue.worker(() => {})
      await add(3, { group: 'slow' })
      await queue.setGroup('acme', { paused: true })
      await add(2, { group: 'acme' })
    },
  ],
  busy: [
    undefined,
    { partitions: 2 },
    async ({ queue, add, world }) => {
      queue.worker(() => world.clock.sleep(minute), { concurrency: 1 })
      await add(50)
    },
  ],
  'reporting-progress': [
    undefined,
    { partitions: 2 },
    async ({ queue, add, world }) => {
      queue.worker(progress(world), { concurrency: 1 })
      await add(10)
    },
  ],
  'key-behind-a-long-retry': [
    undefined,
    { ordered: true, attempts: 5, backoff: { type: 'fixed', delay: 1_000 } },
    async ({ queue, add, world }) => {
      queue
        .worker(job => (job.attemptsMade < Number(job.key) ? fail() : progress(world)(job)), {
          concurrency: 2,
        })
        .on('failed', () => {})
      await Promise.all([add(2, { key: '1' }), add(2, { key: '2' })])
    },
  ],
  'rate-limited': [
    undefined,
    { limiter: { max: 1, duration: 60 * minute } },
    async ({ queue, add }) => {
      queue.worker(() => {})
      await add(5)
    },
  ],
  'delayed-without-worker': [undefined, {}, ({ add }) => add(3, { delay: 60 * minute })],
  'key-behind-a-sleep': [
    undefined,
    { ordered: true },
    async ({ queue, add }) => {
      queue.worker((_, { step }) => step.sleep('rest', 60 * minute))
      await add(3, { key: 'k' })
    },
  ],
  'paused-and-empty': [undefined, {}, ({ queue }) => queue.pause()],
}

async function sceneOf(kafka: Kafka, world: Simulation, name: string, options: QueueOptions) {
  const queue = await kafka.queue(name, options)
  const add = (length: number, opts?: JobOptions) =>
    queue.addBulk(Array.from({ length }, () => ({ name: 'job', data: 1, opts })))
  return { queue, world, add }
}

test(
  'after eight minutes, the queues that wait for somebody are stuck, and no others',
  onStore(async (kafka, world) => {
    const queues = new Map<string, Queue>()
    for (const [name, [, options, start]] of Object.entries(cases)) {
      const scene = await sceneOf(kafka, world, name, options)
      await start(scene)
      queues.set(name, scene.queue)
    }
    await world.clock.sleep(3 * minute)
    expect((await queues.get('hanging')?.getSummary())?.stuck).toBeUndefined()
    await world.clock.sleep(5 * minute)
    for (const [name, queue] of queues) {
      expect.soft((await queue.getSummary()).stuck, name).toEqual(cases[name]?.[0])
    }
    await using core = kafka.core()
    for (const [name, label] of [
      ['hanging-at-its-concurrency', 'no progress'],
      ['failing-key', 'key blocked'],
    ] as const) {
      const { diagnosis, others } = await explain(core, { kind: 'queue', name, windowMs: 1_000 })
      const summary = `Queue ${name} is stuck: ${label}.`
      expect([diagnosis, ...others]).toContainEqual(
        expect.objectContaining({ severity: 'problem', summary }),
      )
    }
  }),
)

test(
  'a first job that is long and silent is not said to hang, and later ones are not reported',
  onStore(async (kafka, world) => {
    const { queue, add } = await sceneOf(kafka, world, 'videos', {})
    queue.worker(() => world.clock.sleep(20 * minute), { concurrency: 1 })
    await add(3)
    await world.clock.sleep(8 * minute)
    await using core = kafka.core()
    const { diagnosis } = await explain(core, { kind: 'queue', name: 'videos', windowMs: 1_000 })
    expect(diagnosis.summary).toBe('Queue videos is stuck: no progress.')
    expect(diagnosis.evidence[0]).toContain('their names are not known to take so long')
    expect(diagnosis.nextStep).toMatch(/^If the handlers hang.*only slow, let them finish/)
    await world.clock.sleep(30 * minute)
    expect((await queue.getSummary()).stuck).toBeUndefined()
  }),
)

test(
  'a job is overdue only after twice the longest run of its name',
  onStore(async (kafka, world) => {
    const { queue, add } = await sceneOf(kafka, world, 'videos', {})
    let runs = 0
    queue.worker(
      (job, context) => (runs++ === 0 ? world.clock.sleep(4 * minute) : hang(job, context)),
      {
        concurrency: 1,
      },
    )
    await add(4)
    await world.clock.sleep(11 * minute)
    expect((await queue.getSummary()).stuck).toBeUndefined()
    await world.clock.sleep(2 * minute)
    expect((await queue.getSummary()).stuck).toEqual({ reason: 'hanging', jobs: 2 })
  }),
)

test.for([10_000, 4 * minute])(
  'one hung job does not make a queue stuck whose other slot ends a job every %d ms',
  ms =>
    onStore(async (kafka, world) => {
      const { queue, add } = await sceneOf(kafka, world, 'q', { partitions: 3 })
      await add(200)
      let runs = 0
      queue.worker((job, context) => (runs++ === 0 ? hang(job, context) : world.clock.sleep(ms)), {
        concurrency: 2,
      })
      for (let i = 0; i < 30; i++) {
        await world.clock.sleep(23_000)
        expect((await queue.getSummary()).stuck).toBeUndefined()
      }
    })(),
)

test(
  'an old store without statistics begins them for a backlog that nobody touches',
  onStore(async (kafka, world) => {
    const leaders = new Set<StoreLeader>()
    const { change } = StoreLeader.prototype
    using _ = vi.spyOn(StoreLeader.prototype, 'change').mockImplementation(function (
      this: StoreLeader,
      work,
    ) {
      leaders.add(this)
      return change.call(this, work)
    })
    const slow = await sceneOf(kafka, world, 'slow', {})
    slow.queue.worker(hang, { concurrency: 1 })
    await slow.add(3)
    const idle = await sceneOf(kafka, world, 'idle', {})
    await cases['paused-worker']?.[2](idle)
    await world.clock.sleep(7 * minute)
    for (const leader of leaders) {
      leader.change(store => {
        store.rows.deleteAll(kinds.statistics)
        closeStatistics(store)
      })
    }
    expect((await slow.queue.getSummary()).stuck).toBeUndefined()
    await world.clock.sleep(6 * minute)
    expect((await idle.queue.getSummary()).stuck).toEqual({ reason: 'unclaimed', jobs: 3 })
  }),
)

test(
  'jobs that hang are reported although slots are free, or no job waits',
  onStore(async (kafka, world) => {
    const roomy = await sceneOf(kafka, world, 'roomy', { partitions: 2 })
    roomy.queue.worker(hang, { concurrency: 100 })
    await roomy.add(40)
    const tight = await sceneOf(kafka, world, 'tight', {})
    let runs = 0
    tight.queue.worker(
      (job, context) => (runs++ < 9 ? hang(job, context) : world.clock.sleep(10_000)),
      { concurrency: 10 },
    )
    await tight.add(100)
    const cron = await kafka.queue('cron')
    cron.worker(hang)
    await cron.upsertJobScheduler('sync', { every: minute, overlap: 'skip' }, { data: 1 })
    await world.clock.sleep(4 * minute)
    expect(await roomy.queue.getSummary()).not.toHaveProperty('overdue')
    await world.clock.sleep(3 * minute)
    expect(await roomy.queue.getSummary()).toMatchObject({ overdue: 40 })
    await using core = kafka.core()
    for (const [name, jobs] of Object.entries({
      roomy: '40 jobs',
      tight: '9 jobs',
      cron: '1 job',
    })) {
      const { diagnosis } = await explain(core, { kind: 'queue', name, windowMs: 1_000 })
      expect(diagnosis.summary).toBe(`Queue ${name} has ${jobs} without progress.`)
    }
  }),
)
