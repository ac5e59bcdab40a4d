// What releases from 0.4.0 on store in addition: state, output, versions, debounced jobs, rows that
// refer to their data, failed steps, delayed jobs of transactions, and a lease.

import { join } from 'node:path'
import type { Kafka } from '@klamm/client'
import { describe, expect, test } from 'vitest'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'
import { resultsOf, untilCounts } from './store-contents.ts'
import {
  openAccounts,
  outputOf,
  scans,
  startLeased,
  workflowContents,
  workOnAccounts,
  workOnChat,
  workOnSagas,
} from './workflow-contents.ts'

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json')).workflows])
  .filter(([, workflows]) => workflows !== undefined)

const open = (kafka: Kafka, name: string, options = {}) =>
  kafka.queue(name, { create: false, ...options })

async function expectHandlersContinue(kafka: Kafka) {
  await using _accounts = await workOnAccounts(kafka)
  await untilCounts(await open(kafka, 'receipts'), { waiting: 3 })
  const accounts = await openAccounts(kafka)
  expect([await accounts.getState('ada'), await accounts.getState('guest')]).toEqual([
    12,
    undefined,
  ])

  const chat = await open(kafka, 'chat')
  await using _chat = workOnChat(chat)
  await untilCounts(chat, { completed: 2 })
  expect(await outputOf(chat, 'pauses')).toMatchObject(
    ['Hello', ',', ' world'].map(value => ({ value })),
  )

  const sagas = await open(kafka, 'sagas')
  const effects: string[] = []
  await sagas.retry('dies')
  await using _sagas = workOnSagas(sagas, effects, true)
  await untilCounts(sagas, { completed: 3 })
  expect(await resultsOf(sagas)).toEqual({
    catches: 'no funds',
    retries: 'charged',
    dies: 'charged',
  })
  expect(effects.toSorted()).toEqual(['dies charge', 'retries charge'])
}

async function expectWaitingJobsRun(kafka: Kafka) {
  const run = async (name: string, counts: Record<string, number>, options = {}) => {
    await using queue = await open(kafka, name, options)
    queue.worker(job => job.data)
    await untilCounts(queue, counts)
    return await resultsOf(queue)
  }
  expect(await run('deploys', { completed: 1, waiting: 1 }, { version: 6 })).toEqual({
    'version 6': {},
  })
  expect(await run('deploys', { completed: 2 }, { version: 7 })).toHaveProperty('version 7')
  expect(await run('search', { completed: 1 })).toEqual({ index: 'new' })
  expect(Object.values(await run('scans', { completed: 2 }))).toEqual(scans)
  expect(await run('later', { completed: 2, cancelled: 1 })).toEqual({
    unchanged: 'old',
    updated: 'new',
  })
}

describe.each(recorded)('release %s', (release, { recordedAtMs, stored }) => {
  // This job was still in `Q.later`. In the store, these fields tell when it arrived and is due.
  if (release === '0.4.0') {
    const job = stored.queues.later.jobs.unchanged
    Object.assign(job, { addedAt: expect.any(Number), timestamp: job.runAt })
  }

  test.each([
    ['the directory of its killed single instance', 'data'],
    ['an empty directory that takes over its lease', 'empty'],
  ])('%s has every job, and a day later they continue', async (_, name) => {
    const scratch = unpack(release)
    const directory = join(scratch, 'workflows')
    {
      using _time = timeFrom(recordedAtMs)
      await using broker = await startLeased(directory, name)
      // Later releases may add fields.
      expect(await workflowContents(broker.client())).toMatchObject(stored)
    }
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await startLeased(directory, name)
    await expectHandlersContinue(broker.client())
    await expectWaitingJobsRun(broker.client())
  })

  test('an upgrade moves the delayed jobs of its backup from Q.later into the store', async () => {
    const scratch = unpack(release)
    using _time = timeFrom(recordedAtMs)
    await using broker = await startLeased(join(scratch, 'workflows'), 'empty')
    await using later = await broker.client().queue('later', { create: false })
    const { jobs } = await later.getJobs()
    expect(jobs.map(({ id, state, data }) => `${id} ${state} ${data}`).sort()).toEqual([
      'cancelled cancelled old',
      'unchanged delayed old',
      'updated delayed new',
    ])
  })
})
