// Half-finished jobs continue where they waited, whichever rules have stored their steps.

import { join } from 'node:path'
import type { Kafka, Queue } from '@klamm/client'
import { defineQueue, typed } from 'klamm/queue'
import { checkDeploy } from 'klamm/testing'
import { describe, expect, test } from 'vitest'
import { eventually } from '../integration/eventually.ts'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'
import {
  byName,
  Declined,
  definedQueue,
  handlers,
  startReplays,
  withRemovedStep,
} from './replay-contents.ts'
import { resultsOf, storeContents, untilCounts } from './store-contents.ts'
import { outputOf } from './workflow-contents.ts'

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json')).replays])
  .filter(([, replays]) => replays !== undefined)

function holdOf(queue: Queue, id: string) {
  return eventually(async () => (await queue.getJob(id))?.held, `the hold of ${id}`)
}

async function expectJobsContinue(kafka: Kafka, name: string) {
  await using queue = await kafka.queue(name, { create: false })
  const effects: string[] = []
  queue.worker(byName(handlers(effects, false)), { errors: { Declined } })
  expect(await holdOf(queue, 'renamed')).toMatchObject({ step: 'charge', newStep: 'take payment' })
  await queue.remove('renamed')
  await untilCounts(queue, { completed: 8, dead: 2 })
  expect(await resultsOf(queue)).toEqual({
    date: 'string',
    'race of steps': 'fast',
    'race of waits': 'late',
    parallel: ['left', 'right'],
    catches: 'no funds',
    writes: 'written',
    retries: 'charged',
    interrupted: 'charged',
  })
  expect(effects.toSorted()).toEqual([
    'interrupted charge',
    'later refund 12',
    'parallel left last',
    'retries charge',
    'undoing release',
  ])
  expect(await outputOf(queue, 'writes')).toMatchObject(
    ['before', 'inside', 'between', 'after'].map(value => ({ value })),
  )
}

describe.each(recorded)('release %s', (release, { recordedAtMs, stored }) => {
  test('its half-finished jobs open whole', async () => {
    using _time = timeFrom(recordedAtMs)
    await using broker = await startReplays(join(unpack(release), 'replays'))
    const expected = structuredClone(stored)
    const found = await storeContents(broker.client(), Object.keys(stored))
    // The lock of the interrupted job ends a few seconds after the start.
    const steps = (queues: typeof stored) =>
      Object.values(queues).flatMap(({ jobs }: typeof stored) =>
        Object.keys(jobs)
          .sort()
          .map(name => (name === 'interrupted' ? jobs[name].steps : jobs[name])),
      )
    expect(steps(found)).toMatchObject(steps(expected))
  })

  test.each(['default', 'exact'])('a day later, the jobs of its queue %s continue', async name => {
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await startReplays(join(unpack(release), 'replays'))
    await expectJobsContinue(broker.client(), name)
  })

  test('an error whose class is not listed holds its job until it is', async () => {
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await startReplays(join(unpack(release), 'replays'))
    await using queue = await broker.client().queue('default', { create: false })
    const effects: string[] = []
    const handler = byName(handlers(effects, false))
    queue.worker(handler, { concurrency: 20 })
    expect((await holdOf(queue, 'catches')).error).toContain('has the class Declined')
    queue.worker(handler, { errors: { Declined } })
    expect(await queue.waitUntilFinished('catches')).toBe('no funds')
    expect(effects.filter(each => each.startsWith('catches'))).toEqual([])
  })

  test('a step that a replay has gone past holds its job until it is listed', async () => {
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await startReplays(join(unpack(release), 'replays'))
    await using queue = await broker.client().queue('removed', { create: false })
    const effects: string[] = []
    queue.worker(withRemovedStep(effects, false))
    expect(await holdOf(queue, 'removed')).toEqual({ step: 'audit', reason: 'missing' })
    queue.worker(withRemovedStep(effects, false), { removedSteps: ['audit'] })
    await queue.waitUntilFinished('removed')
    expect(effects).toEqual([])
  })

  test("a definition's job without a mode keeps its values as plain JSON", async () => {
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await startReplays(join(unpack(release), 'replays'))
    const defined = definedQueue(broker.client())
    await using _worker = await defined.worker({
      date: async (job, context) => [
        await handlers([], false).date(job, context),
        typeof (await context.step.run('later', () => new Date())),
      ],
    })
    expect(await defined.waitUntilFinished('date')).toEqual(['string', 'string'])
  })

  test('checkDeploy finds the jobs without a mode that would be held', async () => {
    using _time = timeFrom(recordedAtMs)
    await using broker = await startReplays(join(unpack(release), 'replays'))
    const effects: string[] = []
    const all = handlers(effects, false)
    const jobs = Object.fromEntries(
      Object.keys(all).map(name => [name, { signals: { paid: typed() } }]),
    )
    const problems = async (errors: Record<string, typeof Declined>) => {
      const { findings } = await checkDeploy([[defineQueue('default', { jobs, errors }), all]], {
        against: broker.client(),
        otherQueues: [/./],
        allow: () => true,
      })
      return findings.flatMap(({ outcome, ids }) => ids.map(id => `${id} ${outcome}`)).sort()
    }
    expect(await problems({})).toEqual(['catches held', 'renamed held'])
    expect(await problems({ Declined })).toEqual(['renamed held'])
    expect(effects).toEqual([])
  })
})
