// What releases from 0.5.0 on store in addition: `.klamm-dev`, the typed values of definitions,
// undos, repeated signals, errors of steps, jobs from the inbox, and a benchmark's baseline.

import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import type { Kafka } from '@klamm/client'
import { startBroker } from '@klamm/cluster'
import { describe, expect, test } from 'vitest'
import { finished, klammMain, startProcess } from '../integration/klamm-process.ts'
import {
  definitionContents,
  richValue,
  talks,
  trips,
  values,
  workOnSealed,
  workOnTalks,
  workOnTrips,
  workOnValues,
} from './definition-contents.ts'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'
import { resultsOf, untilCounts } from './store-contents.ts'

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json'))])
  .filter(([, contents]) => contents.definitions !== undefined)

async function expectValuesKeepTheirTypes() {
  expect((await values.jobs.ended.getJob('ended'))?.result).toEqual(richValue)
  expect(await values.getState('ended')).toEqual(richValue)
  expect(await Array.fromAsync(values.output('ended'))).toMatchObject([{ value: richValue }])
  await using _ = await workOnValues()
  await values.signal('signalled', 'go', true)
  expect(await values.jobs.signalled.waitUntilFinished('signalled')).toEqual([richValue, richValue])
  expect(await values.jobs.bare.waitUntilFinished('bare')).toEqual(richValue.at)
}

async function expectUndosContinue() {
  const effects: string[] = []
  await trips.cancel('booked')
  await trips.retry('undoFailed')
  await expect(trips.retry('undone')).rejects.toThrow('reserve')
  await using _ = await workOnTrips(effects, true)
  await untilCounts(trips, { cancelled: 1, dead: 3 })
  expect(effects.toSorted()).toEqual(
    ['booked', 'undoFailed', 'undoing'].flatMap(name => [`${name} refund 12`, `${name} release`]),
  )
}

async function expectSignalsAndErrorsReplay(kafka: Kafka) {
  const effects: string[] = []
  await using _ = await workOnTalks(effects)
  await talks.signal('chat', 'message', 'c', { repeat: true })
  for (const id of ['chat', 'catches']) await talks.signal(id, 'go', true)
  expect(await talks.waitUntilFinished('chat')).toEqual(['a', 'b', 'b', 'c'])
  expect(await talks.waitUntilFinished('catches')).toEqual([
    ...[true, 'no funds', 'RangeError: over the limit'],
    expect.stringContaining('declined'),
  ])
  await using sealed = await workOnSealed(kafka, effects)
  await sealed.signal('sealed', 'go')
  expect(await sealed.waitUntilFinished('sealed')).toEqual([true, 'secret 2'])
  expect(effects).toEqual([])
}

async function changeInbox(kafka: Kafka) {
  await using producer = kafka.producer()
  const messages = [
    { key: 'replaced', value: '"new"', headers: { 'klamm.name': 'replaced' } },
    { key: 'cancelled', value: null },
    { key: 'unique', value: '"new"', headers: { 'klamm.name': 'unique', 'klamm.dedup': '1000' } },
  ]
  await producer.send({ topic: 'inbox.later', messages })
  await using inbox = await kafka.queue('inbox', { create: false })
  await expect.poll(() => inbox.getJobCounts()).toMatchObject({ waiting: 1, delayed: 2 })
}

async function expectInboxRuns(kafka: Kafka) {
  await using inbox = await kafka.queue('inbox', { create: false })
  inbox.worker(job => job.data)
  await untilCounts(inbox, { completed: 3, cancelled: 1 })
  expect(await resultsOf(inbox)).toEqual({ replaced: 'new', unique: 'old', options: 'old' })
}

describe.each(recorded)('release %s', (release, { definitions, benchmark }) => {
  const { recordedAtMs, stored } = definitions

  test('its jobs continue', async () => {
    const dataDirectory = join(unpack(release), 'workspace', '.klamm-dev')
    const start = () => startBroker({ dataDirectory, mode: 'inline', logLevel: 'error', env: {} })
    {
      using _time = timeFrom(recordedAtMs)
      await using broker = await start()
      await broker.ready()
      // Later releases may add fields.
      expect(await definitionContents(broker.client())).toMatchObject(stored)
      await changeInbox(broker.client())
    }
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await start()
    await expectValuesKeepTheirTypes()
    await expectUndosContinue()
    await expectSignalsAndErrorsReplay(broker.client())
    await expectInboxRuns(broker.client())
  })

  test('a package of the workspace finds the jobs in its .klamm-dev', async () => {
    const program = `import { values } from '${import.meta.resolve('./definition-contents.ts')}'
      console.log((await values.jobs.bare.getJob('bare')).data)`
    const { stdout } = await execute(process.execPath, ['--input-type=module', '-e', program], {
      cwd: join(unpack(release), 'workspace/apps/web'),
      env: { ...process.env, NODE_ENV: 'development' },
    })
    expect(stdout).toBe('2030-01-01T00:00:00.000Z\n')
  })

  test('the result of its benchmark serves as a baseline', async () => {
    const baseline = ['--baseline', join(unpack(release), 'baseline.json')]
    // The recorded rounds are far faster than this disk allows.
    const args = [...benchmark, ...baseline, '-d', '2s', '--fault', 'slow-disk@0,delay=200ms']
    const { code, out, err } = await finished(startProcess(process.execPath, [klammMain, ...args]))
    expect(code, err).toBe(11)
    expect(JSON.parse(`${out}`).comparison.verdict).toBe('slower')
  })
})
