// An operator follows an event to its jobs, settles passed-over events, and replays them.

import { defineQueue, defineTopic } from '@klamm/client/queue'
import { startConsole } from '@klamm/console'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, watchedPage } from './browser.ts'

const patient = { timeout: 60_000 }
const data = z.object({ at: z.date() })
const markup = '<b>x</b>'

test.skipIf(!chromiumPath)('the console follows an event, and delivers it again', async () => {
  await using cluster = await testCluster({ zones: 1 })
  const topicOf = (...names: string[]) => {
    const events = Object.fromEntries(names.map(name => [name, data]))
    return defineTopic('orders', { client: cluster.client(), partitions: 1, events })
  }
  const mail = defineQueue('mail', { client: cluster.client(), jobs: { receipt: { data } } })
  const old = await topicOf('placed').subscribe('billing', async (event, { enqueue, step }) => {
    await step.run('charge', () => new Set([1n]))
    enqueue(mail.jobs.receipt, event.data)
  })
  const names = ['placed', 'paid', markup]
  const orders = topicOf(...names)
  await orders.publishBulk(names.map(name => ({ name, data: { at: new Date(0) }, key: 'k' })))
  const { describe } = orders.subscription('billing')
  await expect.poll(describe, patient).toMatchObject({ lag: 0, passedOver: { count: 2 } })
  await using server = await startConsole({ cluster, port: 0 })
  await using browser = await launchChromium(chromiumPath ?? '')
  const root = server.url.replace(/\?.*/, '')
  const { page, problems } = await watchedPage(browser, [root])
  const dialog = page.getByRole('dialog')
  await page.goto(server.url)
  await page.goto(`${root}#/topics/orders?open=0:0`)
  await page.getByRole('cell', { name: markup, exact: true }).waitFor()
  await page.getByRole('link', { name: 'orders-0-0' }).click()
  await page.getByRole('table', { name: 'Added jobs' }).getByText('receipt').waitFor()
  const text = await page.getByRole('main').textContent()
  expect(text).toContain('Attempts1')
  expect(text).not.toContain('klamm.types')
  await page.getByRole('row', { name: 'receipt' }).getByRole('link').last().click()
  await page.getByText('at: Date').waitFor()
  expect(await page.getByRole('main').textContent()).not.toContain('klamm.types')

  await old.close()
  const handled: unknown[] = []
  await topicOf('placed', 'paid').subscribe('billing', ({ name }) => void handled.push(name), {
    events: ['placed', 'paid'],
    deliverLate: false,
  })
  await page.goto(`${root}#/queues/orders:billing`)
  for (const [name, event] of Object.entries({ Drop: markup, Deliver: '' })) {
    await page.getByRole('button', { name }).click()
    await dialog.getByRole('combobox').selectOption(event)
    await dialog.getByRole('button', { name }).click()
    await dialog.waitFor({ state: 'hidden' })
  }
  await expect.poll(() => handled, patient).toEqual(['paid'])
  await page.getByText('It has passed over').waitFor({ state: 'hidden' })
  await page.getByRole('button', { name: 'Replay' }).click()
  await dialog.getByLabel('Local time').fill('2020-01-01T00:00')
  await dialog.getByRole('button', { name: 'Preview' }).click()
  await dialog.getByText('goes back by 3 records').waitFor()
  await dialog.getByRole('button', { name: 'Replay' }).click()
  await expect.poll(() => handled, patient).toEqual(['paid', 'placed', 'paid'])
  expect(problems).toEqual([])
})
