// What releases from 0.6.0 on store in addition: subscriptions, exact and held jobs, declarations,
// overrides, erasures, and the secret of a broker's port.

import { globSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Kafka } from '@klamm/client'
import { defineQueue } from 'klamm/queue'
import { describe, expect, test } from 'vitest'
import { klamm } from '../integration/klamm-command.ts'
import {
  bills,
  deployContents,
  mailWith,
  orders,
  publish,
  startAlone,
  subscribe,
  workOnBills,
} from './deploy-contents.ts'
import { readRecorded, releaseNames, timeFrom, unpack } from './release-files.ts'
import { untilCounts } from './store-contents.ts'

const recorded = releaseNames
  .map(release => [release, JSON.parse(readRecorded(release, 'contents.json')).deploys])
  .filter(([, deploys]) => deploys !== undefined)

function filesWith(directory: string, pattern: string, text: string): string[] {
  return globSync(join(directory, pattern)).filter(
    path => statSync(path).isFile() && readFileSync(path).includes(text),
  )
}

async function expectSubscriptionsContinue() {
  await publish('placed', 'a')
  await orders.subscription('billing').deadLetters.redrive({ all: true })
  await using audit = await orders.subscription('audit').open()
  expect(await audit.getSummary()).toMatchObject({ paused: true })
  await orders.subscription('audit').resume()
  const left = ['a paid', 'a shipped', 'a placed', 'b refunded']
  for (const [name, expected] of Object.entries({ billing: left, audit: ['a placed', ...left] })) {
    const effects: string[] = []
    await using _ = await subscribe(name, effects, true)
    await using queue = await orders.subscription(name).open()
    await untilCounts(queue, { completed: 5 })
    const byKey = effects.toSorted((a, b) => a.charCodeAt(0) - b.charCodeAt(0))
    expect(byKey).toEqual(expected.map(each => `${each} 2030 shop`))
  }
}

async function expectExactJobsContinue() {
  const effects: string[] = []
  await using _bills = await workOnBills(effects)
  await bills.signal('waits', 'stop', 'now')
  await bills.cancel('charged')
  expect(await bills.waitUntilFinished('held')).toEqual([true, true, 'no funds', 'go'])
  expect(await bills.waitUntilFinished('waits')).toEqual([true, true, 'no funds', 'stop'])
  await untilCounts(bills, { completed: 2, cancelled: 1 })
  expect(effects).toEqual(['charged refund 2030'])

  const reports = defineQueue('reports', { jobs: { known: {}, unknown: {} } })
  await using _reports = await reports.worker(job => job.attemptsMade)
  expect(await reports.waitUntilFinished('unknown')).toBe(0)
}

async function expectNextBuildDeclares(kafka: Kafka) {
  await using plain = await kafka.queue('mail', { create: false })
  await untilCounts(plain, { waiting: 2 })
  const mail = mailWith(6, ['running', 'paused', 'removed'])
  expect(await mail.getSettings()).toMatchObject({ attempts: 6, concurrency: 2 })
  await expect
    .poll(() => mail.getJobSchedulers({ removed: true }))
    .toMatchObject([{ paused: true }, { removed: true }, { id: 'running' }])
  await mail.clearOverrides(['concurrency'])
  expect(await mail.getSettings()).toMatchObject({ concurrency: 8 })
}

/** The child of `ada` is known only from her first erasure. */
async function expectErasuresContinue(kafka: Kafka, directory: string) {
  await using accounts = await kafka.queue('accounts', { create: false })
  await using letters = await kafka.queue('letters', { create: false })
  const filesOf = (tenant: string) => filesWith(directory, '*/*', btoa(`"secret of ${tenant}"`))
  expect(filesOf('ada')).toEqual([])
  expect(filesOf('bob')).not.toEqual([])
  await Promise.all(['ada', 'bob'].map(group => accounts.erase({ group }, { children: true })))
  await untilCounts(letters, {})
  expect(filesOf('bob')).toEqual([])
}

describe.each(recorded)('release %s', (release, { recordedAtMs, stored }) => {
  test('its deploy continues', async () => {
    const directory = join(unpack(release), 'deployed')
    expect(filesWith(directory, '.klamm.owner', 'portSecret')).toHaveLength(1)
    expect(filesWith(directory, '*/born', 'segment-')).not.toEqual([])
    {
      using _time = timeFrom(recordedAtMs)
      await using broker = await startAlone(directory)
      await broker.ready()
      // The command needs the port's new secret.
      expect(await klamm('topic', 'list', '--data-directory', directory)).toMatchObject({ code: 0 })
      // Later releases may add fields.
      expect(await deployContents(broker.client())).toMatchObject(stored)
    }
    using _time = timeFrom(recordedAtMs + 86_400_000)
    await using broker = await startAlone(directory)
    await expectSubscriptionsContinue()
    await expectExactJobsContinue()
    await expectNextBuildDeclares(broker.client())
    await expectErasuresContinue(broker.client(), directory)
  })
})
