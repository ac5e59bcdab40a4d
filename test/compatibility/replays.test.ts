// Half-finished jobs continue where they waited, whichever rules have stored their steps.

import { join } from 'node:path'
import type { Kafka } from '@klamm/client'
import { describe, expect, test } from 'vitest'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'
import { byName, Declined, handlers, startReplays } from './replay-contents.ts'
import { resultsOf, storeContents, untilCounts } from './store-contents.ts'
import { outputOf } from './workflow-contents.ts'

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json')).replays])
  .filter(([, replays]) => replays !== undefined)

async function expectJobsContinue(kafka: Kafka, name: string) {
  await using queue = await kafka.queue(name, { create: false })
  const effects: string[] = []
  queue.worker(byName(handlers(effects, false)), { replay: 'exact', errors: { Declined } })
  await expect
    .poll(async () => (await queue.getJob('renamed'))?.held, { timeout: 30_000 })
    .toBeDefined()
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

  test.each(['exact'])('a day later, the jobs of its queue %s continue', async name => {
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await startReplays(join(unpack(release), 'replays'))
    await expectJobsContinue(broker.client(), name)
  })
})
