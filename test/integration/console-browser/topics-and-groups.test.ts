// In Chromium: the lists without what belongs to queues, the verdict on a group, and each deletion
// outside of queues while a filter is set. The broker has its own thread and the client its own
// clock, so that a test can move the console's clock alone.

import { nodeClock } from '@klamm/base/node'
import { type Admin, Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { startConsole } from '@klamm/console'
import type { Locator, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { createShareQueue, ShareQueue } from '../../simulation/share/share-queue.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, watchedPage } from './browser.ts'

const resources = new AsyncDisposableStack()
let cluster: Cluster
let kafka: Kafka
let admin: Admin
let root: string
let page: Page
let problems: string[] = []

beforeAll(async () => {
  if (chromiumPath === undefined) return
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  cluster = resources.use(await testCluster({ zones: 1, mode: 'worker', config }))
  const brokers = [...cluster.bootstrapServers]
  kafka = new Kafka({ brokers, env: { clock: { ...nodeClock } } })
  admin = resources.use(kafka.admin())
  const { url } = resources.use(await startConsole({ kafka: { brokers }, port: 0 }))
  root = url.replace(/\?.*/, '')
  ;({ page, problems } = await watchedPage(resources.use(await launchChromium(chromiumPath)), [
    root,
  ]))
  await page.goto(url)
})

beforeEach(({ skip }) => skip(chromiumPath === undefined, 'install chromium, or set CHROMIUM'))

// A page may refresh itself while its topic or group is being deleted.
afterEach(() => expect(problems.splice(0).filter(each => !each.startsWith('404 GET'))).toEqual([]))

afterAll(() => resources.disposeAsync())

const open = (route: string) => page.goto(`${root}#/${route}`)
const press = (name: string) => page.getByRole('button', { name, exact: true }).press('Enter')
const dialog = () => page.getByRole('dialog')
const field = (label: string) => dialog().getByLabel(label, { exact: true })
const stat = (label: string) => page.locator(`.stat:has(dt:text-is("${label}")) dd`)
const names = (table: string) =>
  page.locator(`table[aria-label="${table}"] td:first-child > a:first-child`)
const texts = (locator: Locator) => expect.poll(() => locator.allTextContents(), { interval: 100 })

async function submit(name: string): Promise<void> {
  await dialog().getByRole('button', { name, exact: true }).press('Enter')
  await dialog().waitFor({ state: 'detached' })
}

/** Two partitions with three records each. */
async function filled(...topics: string[]): Promise<void> {
  await admin.createTopics({ topics: topics.map(topic => ({ topic, numPartitions: 2 })) })
  await using producer = kafka.producer()
  const messages = [0, 0, 0, 1, 1, 1].map((partition, i) => ({ partition, value: `item ${i}` }))
  for (const topic of topics) await producer.send({ topic, messages })
}

async function commit(groupId: string, topic: string, offset: number): Promise<void> {
  await admin.setOffsets({
    groupId,
    topic,
    partitions: [0, 1].map(partition => ({ partition, offset })),
  })
}

test("a queue's topics and group are hidden, and topics with similar names are not", async () => {
  await using _mail = await kafka.queue('mail')
  await using _escaped = await kafka.queue('sms:send')
  await createShareQueue(kafka, 'old')
  const old = new ShareQueue(kafka, 'old')
  await old.add('first', 0)
  await new Promise(resolve => old.worker(resolve))
  const similar = ['dlq.shop', 'mail.archive', 'mail.high', 'shop', 'shop.job-events', 'shop.later']
  await admin.createTopics({ topics: similar.map(topic => ({ topic })) })
  await open('')
  await texts(stat('Topics')).toEqual(['6'])
  await open('topics')
  await texts(names('Topics')).toEqual(similar)
  await page.getByLabel(/^Show internal topics and those of queues \(\d+\)/).check()
  await texts(names('Topics')).toContain('_sms-3asend')
  await open('queues/mail?tab=settings')
  await page.getByRole('link', { name: 'Topics of this queue' }).press('Enter')
  await texts(names('Topics')).toEqual(['dlq.mail', 'mail', 'mail.job-events', 'mail.later'])
  await open('groups')
  await page.getByText('No groups yet').waitFor()
  await page.getByLabel('Show the groups of queues (1)').check()
  await texts(names('Groups')).toEqual(['old'])
  const listed = async (...flags: string[]) => {
    const { out } = await klamm(
      'topic',
      'ls',
      '--json',
      '-b',
      `${cluster.bootstrapServers}`,
      ...flags,
    )
    return JSON.parse(out).map(({ topic }: { topic: string }) => topic)
  }
  expect((await listed('--exclude-queues')).sort()).toEqual(similar)
  expect(await listed()).toContain('dlq.mail')
})

test('a stuck group is stuck on the overview, in the list and on its page', async () => {
  await filled('invoices')
  await commit('billing', 'invoices', 1)
  const gate = Promise.withResolvers<void>()
  await using consumer = kafka.consumer({ groupId: 'billing', topics: ['invoices'] })
  using _open = { [Symbol.dispose]: gate.resolve }
  void consumer.run({ eachMessage: () => gate.promise })
  await consumer.joined()
  await open('groups/billing')
  await texts(stat('State')).toEqual(['checking lag'])
  const now = nodeClock.monotonicMs
  await page.goto('about:blank')
  // Time must not go back for the later tests, so the clock stays ahead until they have ended.
  resources.use(vi.spyOn(nodeClock, 'monotonicMs').mockImplementation(() => now() + 46_000))
  await open('groups/billing')
  await texts(stat('State')).toEqual(['stuck'])
  await page.getByText('Lag 4 in 2 partitions, with no progress for at least').waitFor()
  for (const route of ['groups?search=billing', 'groups?sort=-lag', 'topics/invoices?tab=groups']) {
    await open(route)
    await texts(page.locator('tr:has-text("billing") .badge')).toEqual(['stuck'])
  }
  await open('')
  await texts(page.locator('.findings li:has-text("billing") .badge')).toEqual(['stuck'])
  gate.resolve()
  await open('groups/billing')
  await texts(stat('State').locator('.good')).toEqual(['Stable'])
})

test('records are deleted only in the partition that is shown, and not by a search', async () => {
  await filled('cargo')
  const starts = async () => (await admin.fetchTopicOffsets('cargo')).map(({ low }) => low)
  await open('topics/cargo?search=item+4')
  await press('Delete records')
  await dialog().getByText('cannot be deleted by a search').waitFor()
  expect(await dialog().getByRole('button', { name: 'Preview' }).isDisabled()).toBe(true)
  await open('topics/cargo?tab=partitions&search=0')
  await press('Delete records')
  expect(await field('Partitions').inputValue()).toBe('0')
  await open('topics/cargo?partition=1')
  await press('Delete records')
  await press('Preview')
  await dialog().getByText('This deletes up to 3 records').waitFor()
  await field("Type the topic's name to confirm").fill('cargo')
  await submit('Delete records')
  expect(await starts()).toEqual([0, 3])
})

test('deleting a topic counts all its records, and says that the filter does not apply', async () => {
  await filled('spare')
  await open('topics/spare?partition=1')
  await press('Delete')
  await dialog().getByText('and its 6 records').waitFor()
  await dialog().getByText('The filter of this page does not limit this').waitFor()
  await field("Type the topic's name to confirm").fill('spare')
  await submit('Delete')
  await expect.poll(() => admin.listTopics()).not.toContain('spare')
})

test("a group's offsets are reset and deleted in the topic that is shown", async () => {
  await filled('apples', 'pears')
  for (const topic of ['apples', 'pears']) await commit('grocer', topic, 2)
  const offsets = async () =>
    (await admin.fetchOffsets({ groupId: 'grocer' }))
      .flatMap(({ topic, partitions }) => partitions.map(({ offset }) => `${topic} ${offset}`))
      .sort()
  await open('groups/grocer?search=PEAR')
  await press('Reset offsets')
  await press('Preview')
  await dialog().getByText('The group will read 4 records again').waitFor()
  await submit('Reset offsets')
  expect(await offsets()).toEqual(['apples 2', 'apples 2', 'pears 0', 'pears 0'])
  await press('Delete')
  await dialog().getByText('and its offsets in 2 topics').waitFor()
  await dialog().getByText('The search does not limit this: it hides 1 topic').waitFor()
  await press('Cancel')
  await press('Delete offsets')
  await texts(dialog().locator('option')).toEqual(['pears (2 partitions)'])
  await submit('Delete offsets')
  expect(await offsets()).toEqual(['apples 2', 'apples 2'])
})

test('of the ACLs that a search shows, only the chosen one is deleted', async () => {
  const acl = { permission: 'allow', operation: 'read', resourceType: 'topic' } as const
  const carol = { ...acl, principal: 'User:carol', resourceName: 'shop' }
  await admin.createAcls([
    carol,
    { ...carol, host: '127.0.0.1' },
    { ...carol, patternType: 'prefixed' },
    { ...carol, principal: 'User:dave' },
  ])
  await open('security?tab=acls&search=carol')
  await press('Delete: allow User:carol Read on topic shop')
  await submit('Delete')
  await expect.poll(() => admin.describeAcls({})).toHaveLength(3)
})
