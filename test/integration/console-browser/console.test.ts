// Tests every screen of the console and its main action in Chromium, against a cluster with users.
// The tests share the browser and the cluster. After each test, the page must have had no script
// error, no policy violation, no unexpected error response and no request outside the console's
// mount path. Most tests use the keyboard, because Chromium then renders fewer frames than for the
// mouse.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type Admin, type Kafka, UnrecoverableError } from '@klamm/client'
import { SchemaRegistry } from '@klamm/client/schema-registry'
import type { Cluster } from '@klamm/cluster'
import { type ConsoleServer, createConsole, startConsole } from '@klamm/console'
import type { Locator, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, viewport, watchedPage } from './browser.ts'

/** Without the config, such a topic would keep the cluster degraded. */
const oneReplica = { replicationFactor: 1, configs: { 'klamm.expected.replicas': 1 } }

const owner = { name: 'ada', password: 'a secret of ada' }
const visitor = { name: 'bob', password: 'a secret of bob' }

const markup = '<img src="x" onerror="alert(1)"><script>alert(2)</script>'

const resources = new AsyncDisposableStack()
const roots: string[] = []
let cluster: Cluster
let kafka: Kafka
let admin: Admin
let server: ConsoleServer
let page: Page
let problems: string[] = []

beforeAll(async () => {
  if (chromiumPath === undefined) {
    console.warn('Chromium is not installed, so the tests of the console in a browser are skipped')
    return
  }
  // Use a long session timeout, so that no broker is fenced when the machine is busy.
  const config = {
    'super.users': 'User:ada',
    'broker.session.timeout.ms': 6_000,
    'broker.heartbeat.interval.ms': 1_000,
  }
  cluster = resources.use(
    await testCluster({ users: [owner, visitor], config, schemaRegistry: true }),
  )
  kafka = cluster.client()
  admin = kafka.admin()
  const options = { cluster, port: 0, basePath: '/admin/kafka', faults: true }
  server = resources.use(await startConsole(options))
  roots.push(rootOf(server))
  const browser = resources.use(await launchChromium(chromiumPath))
  ;({ page, problems } = await watchedPage(browser, roots))
  await page.goto(server.url)
  await logIn(owner)
  await page.getByRole('heading', { name: 'Overview' }).waitFor()
})

beforeEach(async ({ skip }) => {
  skip(chromiumPath === undefined, 'install chromium, or set CHROMIUM to its path')
  // Closes a dialog that a failed test left open.
  await page.keyboard.press('Escape')
})

afterEach(() => expect(problems.splice(0)).toEqual([]))

afterAll(() => resources.disposeAsync())

function rootOf({ url }: ConsoleServer): string {
  return url.replace(/\?.*/, '')
}

async function logIn({ name, password }: typeof owner): Promise<void> {
  await page.getByLabel('User name').fill(name)
  await page.getByLabel('Password').fill(password)
  await page.keyboard.press('Enter')
}

const open = (route: string) => page.goto(`${rootOf(server)}#/${route}`)
const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
const link = (name: string) => page.getByRole('link', { name, exact: true })
const dialog = () => page.getByRole('dialog')
const field = (label: string) => dialog().getByLabel(label, { exact: true })
const stat = (label: string) => page.locator(`.stat:has(dt:text-is("${label}")) dd`)

/** The cells of a table's column. `index` starts at 1. */
const column = (table: string, index: number) =>
  page.locator(`table[aria-label="${table}"] > tbody > tr:not(.detail) > td:nth-child(${index})`)

const texts = (locator: Locator) =>
  expect.poll(async () => (await locator.allTextContents()).map(text => text.trim()), {
    interval: 100,
  })

/** Fills in the open dialog, submits it with the button `action`, and waits until it closes. */
async function submit(action: string, values: Record<string, string> = {}): Promise<void> {
  for (const [label, value] of Object.entries(values)) await field(label).fill(value)
  await dialog().getByRole('button', { name: action, exact: true }).press('Enter')
  await dialog().waitFor({ state: 'detached' })
}

/** Creates a topic with one partition. */
async function topicWith(topic: string, values: readonly string[]): Promise<void> {
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, ...oneReplica }] })
  if (values.length > 0) await produce(topic, values)
}

async function produce(topic: string, values: readonly string[]): Promise<void> {
  await using producer = kafka.producer()
  await producer.send({ topic, messages: values.map(value => ({ value })) })
}

const numbered = (count: number, make: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => make(i))

test('the overview shows health, the brokers of each zone, and charts', async () => {
  await page.getByText('All brokers are up').waitFor()
  await texts(page.locator('.zone-name')).toEqual(['zone-a', 'zone-b', 'zone-c'])
  await texts(stat('Brokers up')).toEqual(['3 of 3'])
  expect(await page.getByText('controller', { exact: true }).count()).toBe(1)
  await page.locator('.chart canvas').first().waitFor()
  expect(page.url()).not.toContain('token')
})

test('a topic is created, altered and deleted', async () => {
  await link('Topics').click()
  await button('Create topic').click()
  await field('Name').fill('orders')
  await field('Replication factor').fill('9')
  await page.keyboard.press('Enter')
  await dialog().getByRole('alert').getByText('INVALID_REPLICATION_FACTOR').waitFor()
  expect(problems.splice(0)).toEqual(['400 POST topics'])
  const settings = { Partitions: '2', 'Replication factor': '3', Configs: 'retention.ms=180000' }
  await submit('Create', settings)

  await link('Partitions').click()
  await button('Add partitions').click()
  await submit('Add partitions', { 'New number of partitions': '3' })
  await texts(column('Partitions', 4)).toEqual(
    numbered(3, () => expect.stringMatching(/^\d, \d, \d$/)),
  )

  await link('Configs').click()
  await page.getByText('180000 (3 min)').waitFor()
  await button('Edit retention.ms').click()
  await submit('Save', { Value: '7200000' })
  await page.getByText('7200000 (2 h)').waitFor()

  await button('Delete').click()
  await field("Type the topic's name to confirm").fill('order')
  await page.keyboard.press('Enter')
  await dialog().getByText('Type orders to delete').waitFor()
  expect(await admin.listTopics()).toContain('orders')
  await submit('Delete', { "Type the topic's name to confirm": 'orders' })
  await expect.poll(() => admin.listTopics()).not.toContain('orders')
  // The page may have refreshed itself while the topic was being deleted.
  expect(problems.splice(0).filter(each => !each.startsWith('404 GET topics/orders'))).toEqual([])
})

test('the URL stores the search text, sort order and page of a list', async () => {
  const names = numbered(55, i => `page-${String(i).padStart(2, '0')}`)
  const topics = names.map(topic => ({ topic, numPartitions: 1, ...oneReplica }))
  await admin.createTopics({ topics: [...topics, { topic: 'other' }] })
  await open('topics')
  await link('other').waitFor()
  await page.keyboard.press('/')
  await page.keyboard.type('page-')
  await texts(column('Topics', 1)).toEqual(names.slice(0, 50))
  await link('Name').press('Enter')
  await texts(column('Topics', 1)).toEqual(names.slice(5).reverse())
  await button('Next page').press('Enter')
  await texts(column('Topics', 1)).toEqual(names.slice(0, 5).reverse())

  await page.reload()
  await texts(column('Topics', 1)).toEqual(names.slice(0, 5).reverse())
  expect(await page.getByRole('searchbox').inputValue()).toBe('page-')
  await page.goBack()
  await texts(column('Topics', 1)).toEqual(names.slice(5).reverse())
  await page.getByRole('searchbox').fill('nothing')
  await page.getByText('No matches').waitFor()
  await open('groups')
  await admin.deleteTopics({ topics: names })
})

test('messages are paged, filtered, and read from an offset', async () => {
  await topicWith(
    'sales',
    numbered(60, i => `{"total":${i}}`),
  )
  await open('topics/sales')
  await texts(column('Messages', 4)).toEqual(numbered(50, i => `${59 - i}`))
  await button('Load more').press('Enter')
  await texts(column('Messages', 4)).toEqual(numbered(60, i => `${59 - i}`))

  await button('Add filter').press('Enter')
  await field('Condition').selectOption('is less than')
  await submit('Apply', { 'Path (optional)': 'total', 'Compare with': '3' })
  await texts(column('Messages', 4)).toEqual(['2', '1', '0'])

  await page.getByLabel('Start from').selectOption('An offset')
  await page.getByLabel('Offset', { exact: true }).fill('1')
  await button('Go').press('Enter')
  await texts(column('Messages', 6)).toEqual(['{"total":1}', '{"total":2}'])
})

test('a produced message is listed, with its JSON indented and no number rounded', async () => {
  await topicWith('typed', [])
  await open('topics/typed')
  await page.getByText('No messages').waitFor()
  await button('Produce').press('Enter')
  await field('Value format').selectOption('JSON')
  await submit('Produce', { Key: 'k', Value: '{"id":9007199254740993}', Headers: 'trace=a=b' })
  await button('Details of 0:0').press('Enter')
  const value = page.getByRole('region', { name: 'Value' })
  await texts(value).toEqual(['{\n  "id": 9007199254740993\n}'])
  await texts(page.locator('.detail dl > *')).toEqual(['trace', 'a=b'])
  await page.getByLabel('Value format').selectOption('Hex')
  await value.getByText('000000 7b 22 69 64').waitFor()
})

test('the live tail keeps the newest rows, and holds them while paused', async () => {
  await topicWith('clicks', ['before'])
  await open('topics/clicks')
  await button('Live tail').press('Enter')
  await page.getByText('Waiting for new messages').waitFor()
  // Send small batches, because the server skips messages beyond its limit per event.
  for (let sent = 0; sent < 240; sent += 40) {
    await produce(
      'clicks',
      numbered(40, i => `click ${sent + i}`),
    )
    await page.getByText(`${sent + 40} messages received`).waitFor()
  }
  const values = column('Messages', 6)
  expect(await values.allTextContents()).toEqual(numbered(200, i => `click ${239 - i}`))
  await page.getByText('Pause', { exact: true }).press('Enter')
  await produce('clicks', ['later'])
  await page.getByText('1 since the pause').waitFor()
  expect(await values.first().textContent()).toBe('click 239')
  await page.getByText('Resume', { exact: true }).press('Enter')
  await texts(values.first()).toEqual(['later'])
})

test('keys, values and headers are shown as text, whatever they contain', async () => {
  await topicWith('hostile', [])
  await using producer = kafka.producer()
  const headers = { [markup]: 'txt\u202eexe' }
  const messages = [{ key: markup, value: `${markup}\u202e${'w'.repeat(100_000)}`, headers }]
  await producer.send({ topic: 'hostile', messages })
  await open('topics/hostile?open=0:0')
  await texts(page.getByRole('region', { name: 'Key' })).toEqual([markup])
  await texts(page.locator('.detail dl > *')).toEqual([markup, 'txt\\u202Eexe'])
  await button('Load more content').press('Enter')
  await button(/^Show more/).waitFor()
  const shown = await page.getByRole('region', { name: 'Value' }).textContent()
  expect(shown).toContain(`${markup}\\u202Ewww`)
  expect(shown?.length).toBeLessThan(21_000)
  expect(await page.locator('main img, main script').count()).toBe(0)
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(
    viewport.width,
  )
})

test('the group page opens for group ids with special characters', async () => {
  await topicWith('named', ['a'])
  const names = {
    '..': '..',
    'a/b?c#d%': 'a/b?c#d%',
    [markup]: markup,
    'x\u202e\0y': 'x\\u202E\\u0000y',
  }
  for (const groupId of Object.keys(names)) {
    await admin.setOffsets({ groupId, topic: 'named', partitions: [{ partition: 0, offset: 0 }] })
  }
  for (const shown of Object.values(names)) {
    await open('topics/named?tab=groups')
    await link(shown).press('Enter')
    await texts(stat('Total lag')).toEqual(['1'])
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe(shown)
  }
  await open('topics/..')
  await page.getByRole('heading', { name: 'Page not found' }).waitFor()
})

test('the group page shows lag and a diagnosis, and resets offsets after a preview', async () => {
  await topicWith('invoices', numbered(10, String))
  const partitions = [{ partition: 0, offset: 4 }]
  await admin.setOffsets({ groupId: 'billing', topic: 'invoices', partitions })
  await open('groups?search=billing')
  await texts(column('Groups', 6)).toEqual(['6'])
  await open('groups/billing?explain=1')
  await page.getByRole('img', { name: 'Lag chart' }).waitFor()
  const panel = page.getByRole('region', { name: 'Explain' })
  await panel.getByRole('heading', { name: /no members/ }).waitFor()
  await panel.getByText('Next step').first().waitFor()

  await button('Reset offsets').press('Enter')
  await button('Preview').press('Enter')
  await texts(column('Preview', 4)).toEqual(['reads 4 again'])
  // A changed form needs a new preview.
  await field('Reset to').selectOption('Latest offset')
  await button('Preview').press('Enter')
  await texts(column('Preview', 4)).toEqual(['skips 6'])
  const committed = async () => (await admin.fetchOffsets({ groupId: 'billing' }))[0]?.partitions
  expect(await committed()).toMatchObject(partitions)
  await submit('Reset offsets')
  expect(await committed()).toMatchObject([{ offset: 10 }])
  await texts(stat('Total lag')).toEqual(['0'])
})

test('a dead job shows its payload and error and is retried; a delayed one is cancelled', async () => {
  await using mail = await kafka.queue('mail')
  const worker = mail.worker(() => Promise.reject(new UnrecoverableError(markup)))
  const job = await mail.add('welcome', { to: 'nobody' })
  await expect(job.waitUntilFinished()).rejects.toThrow()
  await worker.close()
  await mail.add('reminder', {}, { delay: 3_600_000, jobId: '../remind' })
  await mail.upsertJobScheduler('digest', { pattern: '0 8 1 1 *' }, { data: {} })

  await open('queues')
  await texts(column('Queues', 7)).toEqual(['1'])
  await column('Queues', 7).getByRole('link').press('Enter')
  await button(/^Details of/).press('Enter')
  await page.getByRole('region', { name: 'Error' }).getByText(markup).waitFor()
  await texts(page.getByRole('region', { name: 'Payload' })).toEqual(['{\n  "to": "nobody"\n}'])
  await button(`Retry ${job.id}`).press('Enter')
  await submit('Retry 1 job')
  await page.getByText('No dead jobs').waitFor()
  const states = page.getByRole('navigation', { name: 'States' })
  await states.getByRole('link', { name: /^Waiting/ }).press('Enter')
  await texts(column('Jobs', 2)).toEqual([job.id])

  await states.getByRole('link', { name: /^Delayed/ }).press('Enter')
  await button('Cancel ../remind').press('Enter')
  await submit('Cancel 1 job')
  expect((await mail.getDelayed()).map(({ name }) => name)).not.toContain('reminder')
  await link('Schedulers').press('Enter')
  await texts(column('Schedulers', 3)).toEqual(['0 8 1 1 *'])
  await link('Settings').press('Enter')
  await page.getByText('Exponential from 1 s').waitFor()
  await open('queues/mail?tab=workers&explain=1')
  await page.getByRole('heading', { name: 'No workers', exact: true }).waitFor()
  await page.getByText('Next step').first().waitFor()
})

test('a job store pages and searches its jobs, and pauses and limits its tenants', async () => {
  await using queue = await kafka.queue('../store')
  const jobs = Array.from({ length: 60 }, (_, i) => ({
    name: 'job',
    data: i,
    opts: { jobId: `job ${i}`, group: markup },
  }))
  await queue.addBulk(jobs)
  await open('queues')
  await link('../store').press('Enter')
  await texts(column('Jobs', 2).first()).toEqual(['job 59'])
  await button('Next page').press('Enter')
  await texts(column('Jobs', 2).first()).toEqual(['job 9'])
  await page.getByRole('searchbox').fill('job 42')
  await texts(column('Jobs', 2)).toEqual(['job 42'])

  await link('Tenants').press('Enter')
  await texts(column('Tenants', 1)).toEqual([markup])
  await button(/^Edit /).press('Enter')
  await submit('Save', { Concurrency: '3', 'Jobs per period': '0' })
  expect((await queue.getGroups()).groups).toMatchObject([{ concurrency: 3, limiter: false }])
  await button('Pause queue').press('Enter')
  await submit('Pause')
  await button('Resume queue').waitFor()
})

test("a job's page shows its flow, steps, output, log and errors, and changes the job", async () => {
  await using queue = await kafka.queue('flows')
  queue.worker(async (job, { step }) => {
    await step.run(markup, () => job.log(markup))
    await job.write(markup)
    throw new UnrecoverableError(`${await step.waitForEvent('approved')}`)
  })
  const { jobs } = await kafka.addFlow([
    { ref: markup, queue },
    { ref: 'last', queue, dependsOn: [markup], data: 1 },
  ])
  await open(`queues/flows/jobs/${jobs.last.id}`)
  await button('Update').press('Enter')
  await submit('Update', { Payload: '{"n":2}', Priority: '-3' })
  expect(await queue.getJob(jobs.last.id)).toMatchObject({ data: { n: 2 }, opts: { priority: -3 } })
  await link(markup).press('Enter')
  await texts(column('Steps', 2)).toEqual([markup, 'approved'])
  await page.getByRole('region', { name: 'Log lines' }).getByText(markup).waitFor()
  await page.getByRole('region', { name: 'Output of attempt 1' }).getByText(markup).waitFor()
  await button('Signal').press('Enter')
  await submit('Send', { Value: JSON.stringify(markup) })
  await page.getByRole('region', { name: 'Stack trace' }).getByText(markup).waitFor()
  await button('Remove').press('Enter')
  await submit('Remove')
  await texts(column('Jobs', 2)).toEqual([jobs.last.id])
})

test('the Operations page lists the quorum and aborts an open transaction', async () => {
  await topicWith('ledger', [])
  await using producer = kafka.producer({ transactionalId: 'shop/1' })
  const transaction = await producer.beginTransaction()
  await transaction.send({ topic: 'ledger', messages: [{ value: 'open' }] })
  await link('Operations').press('Enter')
  await texts(column('Quorum', 1)).toEqual(['1', '2', '3'])
  await link('Transactions').press('Enter')
  await texts(column('Open transactions', 6)).toEqual(['ledger-0'])
  await button('Abort shop/1').press('Enter')
  await submit('Abort')
  await page.getByText('No open transactions').waitFor()
  await expect(transaction.commit()).rejects.toThrow()
})

test('the overview leads to a group without consumers, which is deleted', async () => {
  await topicWith('left', ['a', 'b'])
  await admin.setOffsets({
    groupId: 'gone',
    topic: 'left',
    partitions: [{ partition: 0, offset: 0 }],
  })
  await open('overview')
  await page
    .locator('.findings li', { hasText: 'no consumers' })
    .getByRole('link', { name: 'gone' })
    .press('Enter')
  await button('Delete').press('Enter')
  await submit('Delete')
  expect((await admin.listGroups()).map(({ groupId }) => groupId)).not.toContain('gone')
})

test("deleting a group's last offsets leads to the list of groups", async () => {
  await topicWith('spent', ['a'])
  const partitions = [{ partition: 0, offset: 1 }]
  await admin.setOffsets({ groupId: 'finished', topic: 'spent', partitions })
  await open('groups/finished')
  await button('Delete offsets').press('Enter')
  await submit('Delete offsets')
  await texts(page.getByRole('heading', { level: 1 })).toEqual(['Groups'])
  expect(await admin.fetchOffsets({ groupId: 'finished' })).toEqual([])
  // The page may have refreshed itself while the offsets were being deleted.
  expect(problems.splice(0).filter(each => !each.startsWith('404 GET group'))).toEqual([])
})

test("a broker's partition is moved, and its records are deleted, each after a preview", async () => {
  await topicWith('cargo', ['a', 'b'])
  const replicas = async () => (await admin.describeTopics(['cargo']))[0]?.partitions[0]?.replicas
  const [from = 0] = (await replicas()) ?? []
  const to = (from % 3) + 1
  await open(`brokers/${from}?search=cargo`)
  await button('Move cargo-0').press('Enter')
  await field('Brokers').fill(`${to}`)
  await page.keyboard.press('Enter')
  await submit('Start reassignment')
  await expect.poll(replicas).toEqual([to])
  await open('topics/cargo?tab=configs')
  await button('Delete records').press('Enter')
  await field('Delete').selectOption('Before an offset')
  await field('Offset').fill('3')
  await button('Preview').press('Enter')
  await dialog().getByText('The offset is past the end of 1 partition').waitFor()
  await submit('Delete records', { "Type the topic's name to confirm": 'cargo' })
  expect(await admin.fetchTopicOffsets('cargo')).toMatchObject([{ low: 2 }])
})

test('a quota is added and deleted', async () => {
  await open('operations?tab=quotas')
  await button('Add quota').press('Enter')
  await submit('Save', { User: 'etl', Produce: '5000000' })
  await texts(column('Quotas', 2)).toEqual(['5 MB/s'])
  await button('Delete the quota of user etl').press('Enter')
  await submit('Delete')
  await page.getByText('No quotas').waitFor()
})

test('two versions of a schema are compared, and its name and text stay text', async () => {
  const auth = { username: owner.name, password: owner.password }
  const registry = new SchemaRegistry({ url: cluster.schemaRegistryUrl, auth, timeoutMs: 60_000 })
  for (const doc of ['first', markup]) {
    await registry.register(markup, { schema: { type: 'record', name: 'R', doc, fields: [] } })
  }
  await open('schemas')
  await link(markup).press('Enter')
  await page.getByLabel('Compare with').selectOption('1')
  await texts(page.locator('.diff .added')).toEqual([`+   "doc": ${JSON.stringify(markup)},`])
})

test('users and ACLs are added and deleted', async () => {
  await link('Users and ACLs').press('Enter')
  await button('Add user').press('Enter')
  await submit('Save', { Name: '../<b>', Password: 'a secret', 'Repeat the password': 'a secret' })
  await texts(column('Users', 1)).toEqual(['../<b>', 'ada', 'bob'])
  await button('Delete ../<b>').press('Enter')
  await submit('Delete')
  await texts(column('Users', 1)).toEqual(['ada', 'bob'])

  await link('ACLs').press('Enter')
  await button('Add ACL').press('Enter')
  await field('Pattern').selectOption('Prefix')
  await submit('Add', { Principal: 'User:carol', 'Resource name': 'shop.' })
  await button('Delete: allow User:carol Read on topic prefix shop.').press('Enter')
  await submit('Delete')
  await page.getByText('No ACLs').waitFor()
})

test('a dialog works by keyboard, and restores the focus when it closes', async () => {
  await open('topics')
  await button('Create topic').focus()
  await page.keyboard.press('Enter')
  await dialog().waitFor()
  await page.keyboard.type('typed/here')
  expect(await field('Name').inputValue()).toBe('typed/here')
  await page.keyboard.press('Escape')
  await dialog().waitFor({ state: 'detached' })
  await texts(page.locator(':focus')).toEqual(['Create topic'])
})

test('the theme follows the system until the user picks one', async () => {
  const scheme = () => page.evaluate('getComputedStyle(document.documentElement).colorScheme')
  await page.emulateMedia({ colorScheme: 'dark' })
  await expect.poll(scheme).toBe('dark')
  await button('Light theme').press('Enter')
  await page.reload()
  await button('Dark theme').waitFor()
  expect(await scheme()).toBe('light')
})

test('a killed broker is marked on the charts, and a reassignment to it is cancelled', async () => {
  const { leaderId } = await admin.describeQuorum()
  const victim = (leaderId % 3) + 1
  await open('faults')
  await button(`Kill broker ${victim}`).press('Enter')
  await submit('Kill')
  await page
    .getByRole('img', { name: `chart, kill broker ${victim}` })
    .first()
    .waitFor()
  await page.getByText(/^(Degraded|Unavailable)\.$/).waitFor()

  const move = { topic: 'moved', partition: 0 }
  await admin.createTopics({
    topics: [
      {
        topic: 'moved',
        replicaAssignment: [{ partition: 0, replicas: [leaderId] }],
        configs: oneReplica.configs,
      },
    ],
  })
  await admin.alterPartitionReassignments([{ ...move, replicas: [victim] }])
  await open('operations?tab=reassignments')
  await page.getByText(`adding ${victim}`).waitFor()
  await button('Cancel the reassignment of moved-0').press('Enter')
  await submit('Cancel reassignment')
  await page.getByText('No reassignments in progress').waitFor()

  await link('Faults').press('Enter')
  await button(`Restart broker ${victim}`).press('Enter')
  await page.getByText('All brokers are up').waitFor()
})

test('a read-only console asks for the token and a login, and disables changes', async () => {
  const readOnly = resources.use(await startConsole({ cluster, port: 0, readOnly: true }))
  roots.push(rootOf(readOnly))
  await page.goto(`${rootOf(readOnly)}#/security`)
  await page.getByLabel('Token').fill(new URL(readOnly.url).searchParams.get('token')!)
  await page.keyboard.press('Enter')
  await logIn({ ...visitor, password: 'wrong' })
  await page.getByRole('alert').getByText('rejected the user name or the password').waitFor()
  await logIn(visitor)
  await page.getByText('Read-only.').waitFor()
  expect(await button('Add user').isDisabled()).toBe(true)
  expect(await link('Faults').count()).toBe(0)
  await page.getByRole('alert').getByText('Ask an administrator for the ACL').waitFor()
  await button('Log out').press('Enter')
  await page.getByLabel('User name').waitFor()
  const others = problems.splice(0).filter(each => !/^40[13] GET users$/.test(each))
  expect(others).toEqual(['401 POST session'])
})

test('the page works behind a proxy that removes a prefix and trailing slashes', async () => {
  await using web = createConsole({ kafka, basePath: '/kafka' })
  const proxy = createServer((request, response) => {
    const { url = '' } = request
    const location = url.replace(/\/(\?|$)/, '$1')
    request.url = url.slice('/orders'.length)
    if (location === url) void web.handler(request, response)
    else response.writeHead(308, { location }).end()
  })
  resources.defer(() => void proxy.close().closeAllConnections())
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const root = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/orders/kafka`
  roots.push(root)
  await page.goto(root)
  await page.getByLabel('Token').fill(`${web.token}`)
  await page.keyboard.press('Enter')
  await stat('Topics').waitFor()
  await page.goto('about:blank')
  await page.context().clearCookies({ path: '/orders/kafka' })
  expect((await page.request.get(`${root}/api/v1/topics`)).status()).toBe(401)
  await page.goto(`${root}?token=${web.token}`)
  await stat('Topics').waitFor()
  expect(page.url()).toBe(root)
  await page.goto('about:blank')
})
