// Provokes the diagnoses of Explain for job stores, in the same way as explain.test.ts.

import type { QueueOptions } from '@klamm/client'
import { describe } from 'vitest'
import { useScenarios } from './explain-scenes.ts'

const scenario = useScenarios()

type Scene = Parameters<Parameters<typeof scenario>[3]>[0]

const open = (s: Scene, options: QueueOptions = {}, name = s.name) =>
  s.kafka.queue(name, { ...options })
const jobs = (count: number, opts = {}) =>
  Array.from({ length: count }, () => ({ name: 'job', data: {}, opts }))
const fail = (): never => {
  throw new Error('the address is invalid')
}

describe('no false alarm', () => {
  for (const [kind, fact] of [
    ['queue', /1 worker.*10 jobs arrived and 10 completed.*1 for their time, 1 in a step/s],
    ['topic', /^[^\n]*\nQueue steady-topic has 0 waiting jobs.\n$/],
  ] as const) {
    scenario(`a ${kind} whose workers keep up`, `steady-${kind}`, ['ok healthy', fact], async s => {
      const queue = await open(s, { partitions: 2 })
      queue.worker(({ name }, { step }) => (name === 'job' ? s.sleep(100) : step.sleep('z', 1e6)))
      await queue.add('later', {}, { delay: 1e6 })
      await queue.add('sleeper', {})
      s.every(1_000, () => queue.add('job', {}))
      return s.explain(kind, 12_500)
    })
  }

  scenario(
    'an open transaction holds up no job',
    'uncommitted',
    ['ok healthy', '10 jobs arrived and 10 completed'],
    async s => {
      const queue = await open(s)
      queue.worker(() => {})
      await s.openTransaction()
      s.every(1_000, () => queue.add('job', {}))
      return s.explain('queue', 12_500)
    },
  )

  scenario('a backlog that shrinks', 'shrinking', ['ok catching_up'], async s => {
    const queue = await open(s)
    await queue.addBulk(jobs(100))
    queue.worker(() => s.sleep(1_000))
    return s.explain('queue')
  })
})

describe('jobs do not start because', () => {
  scenario(
    'there is no worker',
    "it's: idle",
    ['problem no_members', "Queue it's: idle has no workers, and 3 jobs"],
    async s => {
      await (await open(s)).addBulk(jobs(3))
      return s.explain('queue')
    },
  )

  scenario('the queue is paused', 'a pause', ['warning paused', "resume 'a pause'"], async s => {
    const queue = await open(s)
    await queue.pause()
    await queue.addBulk(jobs(3))
    queue.worker(() => {})
    return s.explain('queue')
  })

  scenario('the worker is paused', 'resting', ['problem stalled', 'acquire any jobs'], async s => {
    const queue = await open(s)
    const worker = queue.worker(() => {})
    await worker.waitUntilReady()
    worker.pause()
    await s.sleep(2_000)
    await queue.addBulk(jobs(3))
    return s.explain('queue')
  })

  scenario(
    'a handler hangs',
    'busy',
    ['warning stalled', /Job first has been running on worker w1\S* for 2\d s/],
    async s => {
      const queue = await open(s)
      await queue.addBulk([...jobs(1, { jobId: 'first' }), ...jobs(2)])
      queue.worker(() => s.sleep(200_000), { name: 'w1' })
      return s.explain('queue')
    },
  )

  for (const [name, options, ...facts] of [
    ['concurrency', { concurrency: 2 }, 'its concurrency of 2'],
    ['rate', { limiter: { max: 1, duration: 60_000 } }, 'rate limit of 1 job in 60 s'],
    ['group-concurrency', { groups: { concurrency: 1 } }, 'Tenant acme is at its concurrency'],
    ['group-rate', { groups: { limiter: { max: 1, duration: 60_000 } } }, 'acme is at its rate'],
  ] as const) {
    scenario(`of a limit: ${name}`, name, ['warning quota', ...facts], async s => {
      const queue = await open(s, options)
      await queue.addBulk(jobs(100, { group: 'acme' }))
      queue.worker(() => s.sleep(1_000), { concurrency: 10 })
      return s.explain('queue')
    })
  }

  scenario(
    'their group is paused, while others run',
    'tenants',
    ['warning paused', 'Tenant acme is paused, with 3 waiting jobs'],
    async s => {
      const queue = await open(s)
      await queue.setGroup('acme', { paused: true })
      await queue.addBulk(jobs(3, { group: 'acme' }))
      queue.worker(() => {})
      s.every(1_000, () => queue.add('job', {}, { group: 'other' }))
      return s.explain('queue')
    },
  )

  scenario(
    'an earlier job has their key',
    'ordered',
    ['warning ordered', 'Key a has 2 waiting jobs behind one that is running'],
    async s => {
      const queue = await open(s, { ordered: true })
      await queue.addBulk(jobs(3, { key: 'a' }))
      queue.worker(() => s.sleep(200_000), { concurrency: 10 })
      return s.explain('queue')
    },
  )

  scenario(
    'they wait for a dependency',
    'dependent',
    ['warning blocked', 'of queue first:step', 'klamm explain queue first:step'],
    async s => {
      const [first, queue] = [await open(s, {}, 'first:step'), await open(s)]
      queue.worker(() => {})
      await s.kafka.addFlow([
        { ref: 'a', queue: first },
        { ref: 'b', queue, dependsOn: ['a'] },
      ])
      return s.explain('queue')
    },
  )

  scenario(
    'the workers are too slow',
    'swamped',
    ['problem falling_behind', 'Add workers'],
    async s => {
      const queue = await open(s)
      s.every(1_000, () => queue.addBulk(jobs(4)))
      queue.worker(() => s.sleep(1_000))
      return s.explain('queue')
    },
  )
})

describe('failures', () => {
  scenario(
    'a job that is retried holds up its key',
    'retried',
    ['problem failing_record, warning ordered', 'failed attempts: the address is', 'holds up'],
    async s => {
      const backoff = { type: 'fixed', delay: 3_000 } as const
      const queue = await open(s, { attempts: 100, ordered: true, backoff })
      await queue.addBulk(jobs(3, { key: 'a' }))
      queue.worker(fail)
      return s.explain('queue')
    },
  )

  scenario(
    'every job since the last success fails in a step with attempts',
    'stepping',
    ['problem failing_record', 'failed attempts: the address is', 'attempts failed.', 'retry: 2.'],
    async s => {
      const queue = await open(s)
      const options = { attempts: 50, backoff: { type: 'fixed', delay: 120_000 } } as const
      queue.worker(({ name }, { step }) => name === 'good' || step.run('send', fail, options))
      await (await queue.add('good', {})).waitUntilFinished()
      await s.sleep(1_000)
      await queue.addBulk(jobs(2))
      await s.sleep(250_000)
      return s.explain('queue')
    },
  )

  scenario(
    'every job since the last success has died, before the observation',
    'died',
    ['problem failing_record', 'The last 3 attempts failed', 'redrive died --all'],
    async s => {
      const queue = await open(s, { attempts: 1 })
      queue.worker(({ name }) => name === 'good' || fail())
      await (await queue.add('good', {})).waitUntilFinished()
      await s.sleep(1_000)
      await queue.addBulk(jobs(3))
      return s.explain('queue')
    },
  )

  scenario('one job fails among successes', 'mostly', ['warning failing_record'], async s => {
    const queue = await open(s, { backoff: { type: 'fixed', delay: 120_000 } })
    queue.worker(({ data }) => data !== 3 || fail())
    s.every(1_000, i => queue.add('job', i))
    return s.explain('queue')
  })

  scenario(
    'the outbox is stuck',
    'stuck',
    ['problem stalled', 'The outbox of stuck-0 has 1 message'],
    async s => {
      const queue = await open(s, { attempts: 1 })
      const configs = { 'max.message.bytes': 0 }
      const resources = [{ type: 'topic', name: 'dlq.stuck', configs }] as const
      await s.kafka.admin().alterConfigs({ resources })
      queue.worker(({ name }) => name === 'good' || fail())
      await queue.add('bad', {})
      s.every(1_000, () => queue.add('good', {}))
      return s.explain('queue')
    },
  )
})
