// In Chromium, outside of queues: a form changes only what the user changed, a success message is
// true, and a screen says what it leaves out.

import type { Admin, Kafka } from '@klamm/client'
import type { Cluster, ClusterSpec } from '@klamm/cluster'
import { startConsole } from '@klamm/console'
import type { Locator, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, viewport, watchedPage } from './browser.ts'

const resources = new AsyncDisposableStack()
const roots: string[] = []
let cluster: Cluster
let kafka: Kafka
let admin: Admin
let page: Page
let problems: string[] = []

beforeAll(async () => {
  if (chromiumPath === undefined) return
  ;({ page, problems } = await watchedPage(
    resources.use(await launchChromium(chromiumPath)),
    roots,
  ))
})

beforeEach(async ({ skip }) => {
  skip(chromiumPath === undefined, 'install chromium, or set CHROMIUM')
  await page.keyboard.press('Escape')
})

afterEach(() => expect(problems.splice(0)).toEqual([]))

afterAll(() => resources.disposeAsync())

function useCluster(spec: ClusterSpec): void {
  const own = new AsyncDisposableStack()
  beforeAll(async () => {
    if (chromiumPath === undefined) return
    cluster = own.use(await testCluster(spec))
    kafka = cluster.client()
    admin = kafka.admin()
    const { url } = own.use(await startConsole({ cluster, port: 0, login: false, faults: true }))
    own.defer(async () => void (await page.goto('about:blank')))
    roots.push(url.replace(/\?.*/, ''))
    await page.goto(url)
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
  })
  afterAll(() => own.disposeAsync())
}

const open = (route: string) => page.goto(`${roots.at(-1)}#/${route}`)
const button = (name: string) => page.getByRole('button', { name, exact: true })
const press = (name: string) => button(name).press('Enter')
const dialog = () => page.getByRole('dialog')
const field = (label: string) => dialog().getByLabel(label, { exact: true })
const toast = () => page.locator('.toast')
const texts = (locator: Locator) => expect.poll(() => locator.allTextContents(), { interval: 100 })

async function send(name: string, values: Record<string, string> = {}): Promise<void> {
  for (const [label, value] of Object.entries(values)) await field(label).fill(value)
  await dialog().getByRole('button', { name, exact: true }).press('Enter')
}

async function submit(name: string, values: Record<string, string> = {}): Promise<void> {
  await send(name, values)
  await dialog().waitFor({ state: 'detached' })
}

async function produce(topic: string, ...values: string[]): Promise<void> {
  await using producer = kafka.producer()
  await producer.send({ topic, messages: values.map(value => ({ value })) })
}

const create = (topic: string) => admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })

async function retentionOf(name: string) {
  const [found] = await admin.describeConfigs({ resources: [{ type: 'topic', name }] })
  return found?.configs.get('retention.ms')
}

describe('one broker with a super user', () => {
  useCluster({ zones: 1, config: { 'super.users': 'User:ANONYMOUS' } })

  test("a quota's forms respect what someone else has set since they opened", async () => {
    const set = (limits: Record<string, number>) =>
      admin.alterQuotas({ quotas: [{ entity: { user: 'etl' }, limits }] })
    const limits = async () => (await admin.describeQuotas({}))[0]?.limits
    await set({ producer_byte_rate: 1_000_000, consumer_byte_rate: 2_000_000 })
    await open('operations?tab=quotas')
    await press('Edit the quota of user etl')
    await set({ consumer_byte_rate: 9_000_000 })
    await submit('Save', { Produce: '3000000' })
    expect.soft(await limits()).toEqual({ producer_byte_rate: 3e6, consumer_byte_rate: 9e6 })
    await press('Delete the quota of user etl')
    await set({ request_percentage: 50 })
    await submit('Delete')
    expect(await limits()).toBeUndefined()
  })

  test('saving a config unchanged does not override the default that it inherits', async () => {
    await create('plain')
    await open('topics/plain?tab=configs')
    await press('Edit retention.ms')
    await submit('Save')
    expect((await retentionOf('plain'))?.source).not.toBe('topic')
    await texts(toast()).toEqual(['Nothing was changed'])
  })

  test('a config in ms takes a duration', async () => {
    await open('topics')
    await press('Create topic')
    await submit('Create', { Name: 'weekly', Configs: 'retention.ms=7d' })
    expect((await retentionOf('weekly'))?.value).toBe('604800000')
    await open('topics/weekly?tab=configs')
    await press('Edit retention.ms')
    await submit('Save', { Value: '2h' })
    expect((await retentionOf('weekly'))?.value).toBe('7200000')
  })

  test('adding a user replaces no password, and changing a password revives no user', async () => {
    const passwords = { Password: 'a secret', 'Repeat the password': 'a secret' }
    await open('security')
    await page.getByText('No SCRAM users').waitFor()
    await press('Add user')
    await submit('Save', { Name: 'eve', ...passwords })
    await press('Add user')
    await send('Save', { Name: 'eve', ...passwords })
    await dialog().getByText('user eve already exists').waitFor()
    await press('Cancel')
    await press('Change password of eve')
    await admin.alterScramUsers([{ user: 'eve', password: null }])
    await send('Save', passwords)
    await dialog().getByText('there is no user eve').waitFor()
    expect(await admin.describeScramUsers([])).toEqual([])
    expect(problems.splice(0)).toEqual(['409 PUT users', '404 PUT users'])
  })

  test("a user's ACLs are its own and those of all users", async () => {
    await admin.alterScramUsers([{ user: 'al', password: 'a secret' }])
    const acl = { permission: 'allow', operation: 'read', resourceType: 'topic' } as const
    const principals = ['User:*', 'User:al', 'User:alice']
    await admin.createAcls(principals.map(principal => ({ ...acl, principal, resourceName: 'a' })))
    const listed = page.locator('table[aria-label="ACLs"] td:first-child')
    await open('security?search=al')
    await page.getByRole('link', { name: 'Show ACLs' }).press('Enter')
    await texts(listed).toEqual(['User:*', 'User:al'])
    await press('Show all')
    await texts(listed).toEqual(principals)
  })

  test('a second Enter or click does not confirm a preview', async () => {
    await create('bills')
    await produce('bills', 'a', 'b')
    const partitions = [{ partition: 0, offset: 2 }]
    await admin.setOffsets({ groupId: 'billing', topic: 'bills', partitions })
    await open('groups/billing')
    for (const focused of [field('Topic'), button('Preview')]) {
      await press('Reset offsets')
      await focused.press('Enter')
      await dialog().getByText('read 2 records again').waitFor()
      await page.keyboard.press('Enter')
      await field('Topic').press('Enter')
      // The second half of a double click, after a preview that has loaded at once.
      await dialog().locator('[type=submit]').hover()
      await page.mouse.down({ clickCount: 2 })
      await page.mouse.up({ clickCount: 2 })
      await texts(dialog().locator('[type=submit]')).toEqual(['Reset offsets'])
      await press('Cancel')
    }
    expect(await admin.fetchOffsets({ groupId: 'billing' })).toMatchObject([{ partitions }])
  })

  test('a live tail catches up after a lost connection, and marks what it skips', async () => {
    const missing = async (...values: string[]): Promise<void> => {
      // Ends the page's connections, as a proxy would.
      await page.evaluate('window.stop()')
      await page.getByText('The live tail lost its connection').waitFor()
      await produce('clicks', ...values)
      await page.locator('.card').getByRole('button', { name: 'Try again' }).press('Enter')
      await page.getByText('Live', { exact: true }).waitFor()
    }
    const listed = page.locator('.card td.fill, .card .notice')
    await create('clicks')
    await open('topics/clicks?live=true')
    await page.getByText('Waiting for new messages').waitFor()
    await produce('clicks', 'first')
    await page.getByText('1 message received').waitFor()
    await missing('missed')
    await produce('clicks', 'last')
    await page.getByText('last', { exact: true }).waitFor()
    expect(await listed.allTextContents()).toEqual(['last', 'missed', 'first'])
    const many = Array.from({ length: 105 }, (_, i) => `m${i}`)
    await missing(...many)
    const gap = expect.stringContaining('missing here')
    await texts(listed).toEqual([...many.slice(5).reverse(), gap, 'last', 'missed', 'first'])
  })

  test('a search that is too long is refused in plain words', async () => {
    await create('long')
    await open(`topics/long?search=${'a'.repeat(300)}`)
    await page.getByText('search: must have at most 256 characters').waitFor()
    expect(new Set(problems.splice(0))).toEqual(new Set(['400 GET topics/long/messages']))
  })

  test('a table has a shadow only if it has more columns than fit', async () => {
    await create('wide')
    await open('topics/wide?tab=partitions')
    const table = page.locator('.table-scroll:has([aria-label="Partitions"])')
    const hasShadow = async (width: number): Promise<boolean> => {
      await page.setViewportSize({ ...viewport, width })
      await table.scrollIntoViewIfNeeded()
      const box = (await table.boundingBox())!
      const clip = { x: box.x + box.width - 4, y: box.y + box.height - 16, width: 2, height: 2 }
      const shown = await page.screenshot({ clip })
      await table.evaluate(({ style }) => style.setProperty('background', 'none'))
      const plain = await page.screenshot({ clip })
      await table.evaluate(({ style }) => style.removeProperty('background'))
      return !shown.equals(plain)
    }
    expect([await hasShadow(375), await hasShadow(1_400)]).toEqual([true, false])
    await page.setViewportSize(viewport)
  })
})

describe('a development cluster', () => {
  useCluster({ config: { 'broker.session.timeout.ms': 6_000 } })

  test('users and ACLs cannot be added, and the page says how to enable them', async () => {
    for (const [tab, name] of Object.entries({ users: 'Add user', acls: 'Add ACL' })) {
      await open(`security?tab=${tab}`)
      await expect.poll(() => button(name).isDisabled()).toBe(true)
      await page.getByText('npm start -- --users users.txt').waitFor()
    }
  })

  test('the Faults page lists the partitions that changed their leader', async () => {
    const replicaAssignment = [
      { partition: 0, replicas: [2, 3, 1] },
      { partition: 1, replicas: [1, 2, 3] },
    ]
    await admin.createTopics({ topics: [{ topic: 'orders', replicaAssignment }] })
    await open('faults')
    await page.getByText('No leader has changed').waitFor()
    await press('Kill broker 2')
    await submit('Kill')
    const changes = page.getByRole('region', { name: 'Leader changes' }).getByRole('listitem')
    await texts(changes).toEqual(['orders-0: 2 → 3'])
  })

  test('one restarted broker of three waits for a majority', async () => {
    for (const { brokerId } of cluster.brokers) await cluster.kill(brokerId)
    await open('faults')
    await press('Restart broker 1')
    await texts(toast()).toEqual(['Restart broker 1: not finished yet'])
    const states = page.locator('table[aria-label="Brokers"] .badge')
    await texts(states).toEqual(['waits for a majority', 'down', 'down'])
    await press('Restart broker 3')
    await texts(states).toEqual(['running', 'down', 'running'])
  })
})

describe('more brokers than voters', () => {
  useCluster({ zones: 1, brokersPerZone: 7 })

  test('a restarted broker waits for a majority of the voters, not of the brokers', async () => {
    await Promise.all([1, 3, 4, 5].map(brokerId => cluster.kill(brokerId)))
    await open('faults')
    await press('Restart broker 1')
    await texts(toast()).toEqual(['Restart broker 1: not finished yet'])
    const state = page.locator('table[aria-label="Brokers"] .badge').first()
    await state.getByText('waits for a majority').waitFor({ timeout: 20_000 })
    await press('Restart broker 3')
    await texts(state).toEqual(['running'])
  })
})
