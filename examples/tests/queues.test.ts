// Days of background jobs without one sleep: `node --test queues.test.ts`.

import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import { useTestCluster } from 'klamm/testing'
import { openShop } from './shop.ts'

const cluster = useTestCluster({ before, after, afterEach })

/** The shop, with a bank that is down for the first `outages` calls. */
async function testShop(outages = 0) {
  const sent: string[] = []
  const shop = await openShop({
    async charge() {
      if (outages-- > 0) throw new Error('the bank is down')
    },
    async sendMail(text) {
      sent.push(text)
    },
  })
  return { ...shop, sent }
}

test('the receipt follows the payment', async () => {
  await using shop = await testShop()
  const { jobs } = await shop.order('a lamp')
  await cluster.waitForJob('mails', jobs.receipt.id, 'completed')
  assert.deepEqual(shop.sent, ['receipt for a lamp'])
})

test('a payment is retried until the bank is back', async () => {
  await using shop = await testShop(2)
  await shop.order('a chair')
  await cluster.waitForIdle('payments')
  assert.deepEqual(shop.sent, [])
  await cluster.clock.advance('30m')
  assert.deepEqual(shop.sent, ['receipt for a chair'])
})

test('the customer is asked for a review after a day', async () => {
  await using shop = await testShop()
  await shop.askForReview('a desk')
  await cluster.clock.advance('23h')
  assert.deepEqual(shop.sent, [])
  await cluster.clock.advance('1h')
  assert.deepEqual(shop.sent, ['review a desk'])
})

test('a report is sent every day', async () => {
  await using shop = await testShop()
  await shop.startReports()
  await cluster.clock.advance('72h')
  assert.deepEqual(shop.sent, ['daily report', 'daily report', 'daily report'])
})
