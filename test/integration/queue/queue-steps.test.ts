// Steps in module handlers, which need real threads.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { seededRandom } from '@klamm/base'
import { temporaryDirectory } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'
import { seeds } from '@klamm/base/testing'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { checkTrial } from '../../simulation/steps/checker.ts'
import { checkEffects, endsQueue } from '../../simulation/steps/effects.ts'
import { readOutput } from '../../simulation/steps/output-checker.ts'
import { childQueue, programOf } from '../../simulation/steps/programs.ts'
import {
  addJob,
  pointsIn,
  programOptions,
  queueOptions,
  workOnChildren,
} from '../../simulation/steps/simulation.ts'
import { eventsIn, type ProgramJob } from '../queue-handlers/program.ts'
import stepValues from '../queue-handlers/step-values.ts'
import { testCluster } from '../test-cluster.ts'

const directory = temporaryDirectory()
const moduleOf = (name: string): URL => new URL(`../queue-handlers/${name}.ts`, import.meta.url)

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ zones: 1, durability: 'memory' })
})

afterAll(async () => {
  await cluster?.close()
})

test('steps have the same values in a module handler as in a function handler', async () => {
  const kafka = cluster.client()
  await using echo = await kafka.queue('echo')
  echo.worker(({ data }) => data)
  for (const handler of [stepValues, moduleOf('step-values')]) {
    await using queue = await kafka.queue(`values-${typeof handler}`, { attempts: 1 })
    queue.worker(handler)
    expect(await (await queue.add('a', 1)).waitUntilFinished()).toEqual([
      ...['1250 cents', { type: 'Buffer', data: [104, 105] }, 'a:b', {}, 'ERR_SERIALIZATION'],
      { price: '1250 cents', link: 'a:b' },
    ])
  }
})

test('a thread frees its limiter, fails a large value at once, and stops between steps', async () => {
  await using queue = await cluster.client().queue('limited', { backoff: false })
  const worker = queue.worker(moduleOf('limited'), { stopBetweenSteps: true }).on('error', () => {})
  for (const name of ['throw', 'race', 'race', 'wait']) {
    await (await queue.add(name, 1)).waitUntilFinished()
  }
  const large = await queue.add('large', 1)
  await expect(large.waitUntilFinished()).rejects.toThrow('limit')
  expect((await queue.getJob(large.id))?.attempts).toHaveLength(1)
  const { id } = await queue.add('long', 1)
  const steps = async () => (await queue.getJob(id))?.steps.length
  await expect.poll(steps, { timeout: 60_000 }).toBeGreaterThan(0)
  await worker.close()
  expect(await queue.getJob(id)).toMatchObject({ state: 'waiting', attempts: [] })
}, 120_000)

test('a job that only seems to wait is woken if another job ends its thread', async () => {
  await using queue = await cluster.client().queue<string>('exits', { attempts: 1 })
  queue.worker(moduleOf('exits-under-race'), { concurrency: 1 }).on('error', () => {})
  const file = join(directory, 'loaded')
  const { id } = await queue.add('race', file)
  const state = async () => (await queue.getJob(id))?.state
  await expect.poll(state, { timeout: 60_000 }).toBe('suspended')
  writeFileSync(file, '')
  await queue.add('exit', file)
  expect(await queue.waitUntilFinished(id)).toBe('done')
}, 120_000)

test.each(seeds(1))(
  'module handler %i takes the same path wherever its thread ends',
  async seed => {
    const program = programOf(seededRandom(seed))
    const kafka = cluster.client()
    await using children = await kafka.queue<boolean>(childQueue, queueOptions)
    await using queue = await kafka.queue<ProgramJob>('programs', {
      ...programOptions,
      attempts: 50,
    })
    await using ends = await kafka.queue(endsQueue)
    workOnChildren(children)
    queue.worker(moduleOf('program'), { concurrency: 3 }).on('error', () => {})
    const run = async (point: number) => {
      const file = join(directory, `${seed} ${point}`)
      writeFileSync(file, '')
      const data = { program, file, point }
      const { id, signals } = await addJob(queue, data, program, nodeClock, `${seed} ${point}`)
      const [output] = await Promise.all([readOutput(queue, id), signals])
      // An abandoned run may still note events.
      let latest: string | undefined
      const events = eventsIn(file).flatMap(({ run, ...event }) => {
        if (event.is === 'start') latest = run
        return run === latest || event.is === 'call' || event.is === 'done' ? [event] : []
      })
      const [label, job] = [`seed ${seed}, exit at event ${point}`, await queue.getJob(id)]
      await checkTrial({ program, label, events, job, output, mayLoseCalls: true })
      await checkEffects([queue, ends], id, events, nodeClock)
      return events
    }
    await Promise.all(pointsIn(await run(-1)).map(run))
  },
  120_000,
)

test('a slow replay in a thread is held, calls onRunEnd, and wakes its job', async () => {
  await using queue = await cluster.client().queue('slow-replay', { attempts: 1 })
  queue.worker(moduleOf('slow-replay'), { concurrency: 1 })
  const { id } = await queue.add('a', 1)
  await expect
    .poll(() => queue.getJob(id), { timeout: 60_000 })
    .toMatchObject({ state: 'suspended' })
  await queue.signal(id, 'go')
  expect(await queue.waitUntilFinished(id)).toEqual({ winner: 'rendered', runs: 3, ends: 2 })
})
