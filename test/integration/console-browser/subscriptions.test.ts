// An operator's view of subscriptions: the console in Chromium, and `klamm subscription`.

import { defineTopic } from '@klamm/client/queue'
import type { Cluster } from '@klamm/cluster'
import { startConsole } from '@klamm/console'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { klamm as klammCommand } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, watchedPage } from './browser.ts'

const patient = { timeout: 60_000 }
const topic = 'shop.orders.of.all.customers.in.the.region.v2'
const billing = `${topic}:billing`
const longName = 'fulfilment'.repeat(9)
const handled: number[] = []
let cluster: Cluster

const klamm = (...args: string[]) => klammCommand(...args, '-b', cluster.bootstrapServers.join())

async function json(...args: string[]) {
  const { code, out, err } = await klamm('subscription', ...args, '--json')
  expect(code, err).toBe(0)
  return JSON.parse(out)
}

beforeAll(async () => {
  cluster = await testCluster({ zones: 1 })
  const client = cluster.client()
  const orders = defineTopic(topic, { client, partitions: 1, events: { placed: z.number() } })
  await orders.subscribe('billing', { placed: ({ data }) => void handled.push(data) })
  await (await orders.subscribe(longName, { placed: () => {} })).close()
  await client.queue(`${topic}:ordinary`)
  const [headers, nowMs] = [{ 'klamm.event': 'placed' }, Date.now()]
  const messages = ['1', '<b>broken', '2'].map((value, i) => {
    return { key: 'k', value, headers, timestamp: nowMs - (2 - i) * 3_600_000 }
  })
  await client.producer().send({ topic, messages })
  const settled = { lag: 0, deadLetters: 1 }
  await vi.waitFor(
    async () => expect(await json('describe', billing)).toMatchObject(settled),
    patient,
  )
})

afterAll(() => cluster?.close())

test.skipIf(!chromiumPath)("a topic's page leads to a dead letter's bytes and record", async () => {
  await using server = await startConsole({ cluster, port: 0 })
  await using browser = await launchChromium(chromiumPath ?? '')
  const root = server.url.replace(/\?.*/, '')
  const { page, problems } = await watchedPage(browser, [root])
  await page.goto(server.url)
  await page.getByRole('link', { name: 'Topics', exact: true }).first().click()
  await page.getByRole('link', { name: topic, exact: true }).click()
  await page.getByRole('link', { name: 'Subscriptions' }).click()
  const cells = page.getByRole('row', { name: longName }).getByRole('cell')
  await expect
    .poll(() => cells.allInnerTexts(), patient)
    .toEqual([longName, 'placed', 'no workers', '0', '3', '0'])
  await page.getByTitle('Show the dead letters').click()
  await page.getByText(`A subscription to the topic ${topic}`).waitFor()
  // Fails if the list has other jobs than the dead one.
  await page.getByRole('link', { name: `${topic}-0-` }).click()
  expect(await page.getByRole('region', { name: 'Payload' }).textContent()).toBe('<b>broken')
  await page.getByRole('link', { name: '1 in partition 0' }).click()
  await page.getByRole('cell', { name: '<b>broken' }).waitFor()
  await page.goto(`${root}#/groups`)
  await page.getByRole('row', { name: 'fulfilment' }).getByText('subscription').waitFor()
  expect(problems).toEqual([])
})

test('klamm subscription lists and describes subscriptions, and no other queue', async () => {
  expect(await json('ls', topic)).toMatchObject([
    { name: 'billing', lag: 0, missed: 0, deadLetters: 1, workers: 1 },
    { name: longName, lag: 3, workers: 0 },
  ])
  expect((await klamm('subscription', 'describe', billing, '--format', 'table')).out).toMatch(
    /dead letters +1/,
  )
  expect((await klamm('subscription', 'describe', 'billing')).err).toContain('must be TOPIC:NAME')
  expect((await klamm('subscription', 'delete', `${topic}:ordinary`, '--yes')).err).toContain(
    'does not exist',
  )
})

test('a replay needs a confirmation, and replaces a reset of the group', async () => {
  const replay = ['replay', billing, '--from', '30m']
  expect((await klamm('subscription', ...replay)).err).toContain("'--yes' not specified")
  expect((await klamm('group', 'seek', billing, '-t', topic, '--to', 'start')).err).toContain(
    'klamm subscription replay',
  )
  expect(await json('replay', billing, '--from', 'start', '--dry-run')).toEqual([
    { partition: 0, previous: 3, offset: 0 },
  ])
  expect(await json(...replay, '--yes')).toEqual([{ partition: 0, previous: 3, offset: 2 }])
  await expect.poll(() => handled, patient).toEqual([1, 2, 2])
})

test('only a subscription without workers can be deleted', async () => {
  expect((await klamm('subscription', 'delete', billing, '--yes')).err).toContain(
    'workers are connected',
  )
  expect((await klamm('subscription', 'delete', `${topic}:${longName}`, '--yes')).code).toBe(0)
  expect(await json('ls')).toMatchObject([{ name: 'billing' }])
})

test.skipIf(!chromiumPath)(
  'the overview reports a subscription whose topic is deleted',
  async () => {
    const client = cluster.client()
    await defineTopic('gone', { client, events: { a: z.number() } }).subscribe('s', { a: () => {} })
    await client.admin().deleteTopics({ topics: ['gone'] })
    await using server = await startConsole({ cluster, port: 0 })
    await using browser = await launchChromium(chromiumPath ?? '')
    const { page } = await watchedPage(browser, [server.url.replace(/\?.*/, '')])
    await page.goto(server.url)
    await page.getByText('Its topic does not exist.').waitFor()
  },
)
