// Produces with schemas in Chromium, and reads the records back. With SCREENSHOTS set to a
// directory, it also saves the screens at the widths of a desktop and of a phone.

import { join } from 'node:path'
import { avro, SchemaRegistry } from '@klamm/client/schema-registry'
import type { Cluster } from '@klamm/cluster'
import { startConsole } from '@klamm/console'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, viewport, watchedPage } from './browser.ts'

const resources = new AsyncDisposableStack()
let cluster: Cluster
let registry: SchemaRegistry
let root: string
let page: Page
let problems: string[] = []

beforeAll(async () => {
  if (chromiumPath === undefined) return
  cluster = resources.use(
    await testCluster({ zones: 1, durability: 'memory', schemaRegistry: { port: 0 } }),
  )
  registry = new SchemaRegistry({ url: cluster.schemaRegistryUrl })
  await using admin = cluster.client().admin()
  await admin.createTopics({
    topics: ['orders', 'other'].map(topic => ({ topic, numPartitions: 1 })),
  })
  const { url } = resources.use(await startConsole({ cluster, port: 0 }))
  root = url.replace(/\?.*/, '')
  const browser = resources.use(await launchChromium(chromiumPath))
  ;({ page, problems } = await watchedPage(browser, [root]))
  await page.goto(url)
  await page.getByRole('heading', { name: 'Overview' }).waitFor()
})

beforeEach(async ({ skip }) => {
  skip(chromiumPath === undefined, 'install chromium, or set CHROMIUM to its path')
  await page.keyboard.press('Escape')
})

afterEach(() => expect(problems.splice(0)).toEqual([]))

afterAll(() => resources.disposeAsync())

const dialog = () => page.getByRole('dialog')
const field = (label: string) => dialog().getByLabel(label, { exact: true })
const typed = (label: string) =>
  expect.poll(async () => (await field(label).inputValue()).replace(/\s/g, ''))
const submit = () => dialog().getByRole('button', { name: 'Produce', exact: true }).press('Enter')

async function openDialog(topic: string): Promise<void> {
  await page.goto(`${root}#/topics/${topic}`)
  await page.getByRole('heading', { name: topic }).waitFor()
  await page.getByRole('button', { name: 'Produce', exact: true }).press('Enter')
}

async function refused(problem: string): Promise<void> {
  await submit()
  const alert = dialog().getByRole('alert').getByText(problem)
  expect((await alert.boundingBox())?.y, 'the error is on the screen').toBeLessThan(viewport.height)
  expect(problems.splice(0)).toEqual([expect.stringMatching(/^400 POST topics/)])
}

async function produced(): Promise<void> {
  await submit()
  await dialog().waitFor({ state: 'detached' })
}

async function api(path: string) {
  const key = await page.evaluate<string>(`localStorage.getItem('klamm-key ${root.slice(0, -1)}')`)
  const headers = { 'klamm-console-key': key }
  return await page.request.get(`${root}api/v1/topics/${path}`, { headers })
}

async function screenshots(name: string): Promise<void> {
  if (process.env.SCREENSHOTS === undefined) return
  for (const width of [1280, 390]) {
    await page.setViewportSize({ width, height: 844 })
    await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${width}.png`) })
  }
  await page.setViewportSize(viewport)
}

test('an Avro record is shown with its values, which give the same bytes when produced', async () => {
  const fields = [
    { name: 'id', type: 'long' },
    { name: 'price', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } },
    { name: 'at', type: { type: 'long', logicalType: 'timestamp-micros' } },
  ]
  const schema = { type: 'record', name: 'Order', fields }
  const serdes = { key: avro(registry, { schema: '"int"' }), value: avro(registry, { schema }) }
  await using producer = cluster.client().producer(serdes)
  const value = { id: 2n ** 53n + 1n, price: Buffer.of(4, 226), at: new Date('2026-01-31T12:30Z') }
  await producer.enqueue({ topic: 'orders', key: 7, value })
  const note = { name: 'note', type: ['string', 'null'], default: null }
  await registry.register('orders-value', { schema: { ...schema, fields: [...fields, note] } })

  await page.goto(`${root}#/topics/orders?open=0:0`)
  const shown = `${await page.getByRole('code').filter({ hasText: '{"id"' }).first().textContent()}`
  expect(shown).toBe('{"id":9007199254740993,"price":"12.50","at":"2026-01-31T12:30:00.000000Z"}')
  await screenshots('messages')

  await openDialog('orders')
  await typed('Value').toContain('"note":""')
  await dialog().getByText('Put null first').waitFor()
  await screenshots('avro')
  await field('Value version').selectOption('1')
  await typed('Value').toBe('{"id":0,"price":"0.00","at":"2026-01-31T12:30:00.000000Z"}')
  await typed('Key').toBe('0')
  await field('Key').fill('7')
  await field('Value').fill(shown.replace('12.50', '12.505'))
  await refused('field price: expected a decimal with at most 7 digits before the point and 2')
  await screenshots('refused')
  await field('Value').fill(shown)
  await produced()
  for (const part of ['key', 'value']) {
    const bytesAt = async (offset: number) =>
      (await api(`orders/messages/0/${offset}/${part}`)).body()
    expect(await bytesAt(1)).toEqual(await bytesAt(0))
  }

  const exported = async (path: string, op: string, value: string) => {
    const filters = JSON.stringify([{ field: 'value', path, op, value }])
    return (await api(`orders/export?${new URLSearchParams({ filters })}`)).text()
  }
  expect(await exported('price', 'gt', '12.4')).toContain(shown)
  expect(await exported('at', 'gt', '2026-01-31')).toContain(shown)
  expect(await exported('at', 'gt', '2026-01-31T12:31Z')).toBe('')
})

test('a subject and a Protobuf message are chosen, and typed text is kept', async () => {
  const schema = 'syntax = "proto3"; message A { bool a = 1; } message B { int64 big = 1; }'
  await registry.register('events', { schemaType: 'PROTOBUF', schema })
  const properties = { code: { type: 'string', pattern: '^(a+)+$' } }
  await registry.register('codes', { schemaType: 'JSON', schema: { type: 'object', properties } })

  await openDialog('other')
  await field('Value format').selectOption('schema')
  await field('Value subject').selectOption('events')
  await typed('Value').toBe('{"a":false}')
  await field('Value').fill('{"bgi":1}')
  await field('Value message').selectOption('B')
  await refused('field bgi: B has no such field; it has big')
  await dialog().getByRole('button', { name: 'Replace the value with an example' }).click()
  await typed('Value').toBe('{"big":0}')
  await screenshots('protobuf')
  await produced()
  await page.getByRole('code').filter({ hasText: '{"big":0}' }).waitFor()

  await openDialog('other')
  await screenshots('text')
  await field('Value format').selectOption('schema')
  await field('Value subject').selectOption('codes')
  await typed('Value').toBe('{"code":""}')
  await refused('field code')
  await field('Value').fill(`{"code":"${'a'.repeat(60)}!"}`)
  await refused('took too long')
  await field('Value').fill('{"code":"aa"}')
  await produced()
  await page.getByRole('code').filter({ hasText: '{"code":"aa"}' }).waitFor()
})
