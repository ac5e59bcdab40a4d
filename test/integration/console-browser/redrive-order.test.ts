// The console warns before a retry changes the order of a subscription's events.

import { defineTopic, typed } from '@klamm/client/queue'
import { startConsole } from '@klamm/console'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { chromiumPath, launchChromium, watchedPage } from './browser.ts'

test.skipIf(!chromiumPath)('the dialog that retries an event warns of the order', async () => {
  await using cluster = await testCluster({ zones: 1 })
  const events = { placed: typed<number>() }
  const orders = defineTopic('orders', { client: cluster.client(), partitions: 1, events })
  await orders.subscribe('billing', () => Promise.reject(new Error('down')), { attempts: 1 })
  await orders.publish('placed', 1, { key: 'k' })
  const { describe } = orders.subscription('billing')
  await expect.poll(describe, { timeout: 60_000 }).toMatchObject({ deadLetters: 1 })
  await using server = await startConsole({ cluster, port: 0 })
  await using browser = await launchChromium(chromiumPath ?? '')
  const root = server.url.replace(/\?.*/, '')
  const { page, problems } = await watchedPage(browser, [root])
  await page.goto(server.url)
  await page.getByRole('link', { name: 'Topics', exact: true }).first().click()
  await page.getByRole('link', { name: 'orders', exact: true }).click()
  await page.getByRole('link', { name: 'Subscriptions' }).click()
  await page.getByTitle('Show the dead letters').click()
  await page.getByRole('row', { name: 'orders-0-0' }).getByRole('button', { name: 'Retry' }).click()
  await page.getByRole('dialog').getByText('runs after the later events of its key').waitFor()
  expect(problems).toEqual([])
})
