// Five well-known bugs, each with a test that finds it every time. `node --test bugs.test.ts` runs
// the fixed programs; with `BUGGY=1`, every test fails.

import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import { useTestCluster } from 'klamm/testing'
import { runBilling } from './billing.ts'
import { type Product, startCatalog } from './catalog.ts'
import { pay } from './checkout.ts'
import { runLedger } from './ledger.ts'
import { startRenewals } from './renewals.ts'

const cluster = useTestCluster({ before, after, afterEach })

/** For a busy machine. No test waits longer than it must. */
const patient = { timeoutMs: 60_000 }

async function countOf(topic: string): Promise<number> {
  await using admin = cluster.client().admin()
  return (await admin.fetchTopicOffsets(topic)).reduce((sum, { high }) => sum + high, 0)
}

test('an order gets its invoice although billing crashes', async () => {
  await cluster.seed({ orders: { messages: ['a lamp'] }, invoices: {} })
  const invoice = await cluster.faults.hold({ api: 'Produce', topic: 'invoices', count: 1 })
  void runBilling(cluster.client({ clientId: 'first' }))
  await invoice.hit(patient)
  await cluster.faults.cutClients({ clientId: 'first', how: 'reset' }) // to the brokers, a crash
  await cluster.faults.expireMember({ groupId: 'billing' })
  void runBilling(cluster.client({ clientId: 'second' }))
  await cluster.waitForZeroLag('billing', 'orders', patient)
  assert.equal(await countOf('invoices'), 1, 'the invoice is missing')
})

test('a deposit counts once although it is delivered twice', async () => {
  await cluster.seed({ deposits: { messages: ['100'] } })
  const account = { balance: 0, booked: new Set<string>() }
  const commit = await cluster.faults.hold({ api: 'OffsetCommit', groupId: 'ledger' })
  void runLedger(cluster.client(), account)
  await commit.hit(patient)
  await cluster.faults.expireMember({ groupId: 'ledger' })
  await commit.release() // too late: the coordinator rejects it
  await cluster.waitForZeroLag('ledger', 'deposits', patient)
  assert.equal(account.balance, 100, 'the deposit was booked twice')
})

test('a member that has lost its partition does not overwrite a newer price', async () => {
  await cluster.seed({ prices: { numPartitions: 1, messages: ['10', '20'] }, announcements: {} })
  const product: Product = {}
  const stall = await cluster.faults.hold({ api: 'Produce', clientId: 'slow', at: 'response' })
  const stopSlow = startCatalog(cluster.client({ clientId: 'slow' }), product)
  await stall.hit(patient)
  const rejoin = await cluster.faults.hold({ api: 'JoinGroup', clientId: 'slow' })
  await cluster.faults.expireMember({ groupId: 'catalog' })
  await rejoin.hit(patient) // it knows that it is out
  startCatalog(cluster.client(), product)
  await cluster.waitForZeroLag('catalog', 'prices', patient)
  await cluster.faults.heal() // its handler continues
  await stopSlow()
  assert.equal(product.price, 20, 'the old price came back')
})

test('a payment that was stored is not reported as failed', async () => {
  await cluster.seed({ payments: {} })
  const send = { api: 'Produce', topic: 'payments' } as const
  await cluster.faults.answer({ ...send, loses: 'answer', count: 1 })
  await cluster.faults.answer({ ...send, error: 'UNKNOWN_SERVER_ERROR' }) // for the retry
  const outcome = await pay(cluster.client(), 100)
  assert.equal(await countOf('payments'), 1)
  assert.notEqual(outcome, 'failed', 'the customer will pay twice')
})

test('a card is charged once although the job is retried', async () => {
  const send = { api: 'Produce', topic: 'receipts', count: 1 } as const
  const failure = await cluster.faults.answer({ ...send, error: 'UNKNOWN_SERVER_ERROR' })
  let charges = 0
  const renewals = await startRenewals(cluster.client(), () => void charges++)
  await (await renewals.add('renew', 'ada')).waitUntilFinished()
  await renewals.close()
  assert.equal(failure.hits, 1)
  assert.equal(charges, 1, 'the card was charged twice')
})
