// A day in a shop: orders go into one topic, which three consumer groups read independently.

import { startCluster } from 'klamm'
import { countAgainFrom, countRevenue, revenue } from './analytics.ts'
import { invoices, writeInvoices } from './billing.ts'
import { type Order, sell, timeOf, topic } from './orders.ts'
import { ordersWith, updateIndex } from './search.ts'

await using cluster = await startCluster({ config: { 'group.initial.rebalance.delay.ms': 0 } })
await cluster.ready()
const kafka = cluster.client({ clientId: 'shop' })
await using admin = kafka.admin()
// Unlimited retention, so that a group added later can still read all orders.
const configs = { 'retention.ms': -1 }
await admin.createTopics({ topics: [{ topic, numPartitions: 3, configs }] })

const fullPrice = ({ cents }: Order): number => cents
const whatWasPaid = ({ cents, discountCents }: Order): number => cents - discountCents

console.log('In the morning')
await sell(kafka, 9, 12)
await Promise.all([writeInvoices(kafka), updateIndex(kafka), countRevenue(kafka, fullPrice)])
report()

console.log('In the afternoon, with a discount that analytics ignores')
await sell(kafka, 12, 14)
await Promise.all([writeInvoices(kafka), updateIndex(kafka), countRevenue(kafka, fullPrice)])
report()

console.log('Analytics replays from noon; the other groups keep their offsets')
await countAgainFrom(kafka, timeOf(12))
await countRevenue(kafka, whatWasPaid)
report()

function report(): void {
  const billed = [...invoices.values()].reduce((sum, cents) => sum + cents, 0)
  const hours = [...revenue].sort(([a], [b]) => a - b)
  const counted = hours.map(([hour, cents]) => `${new Date(hour).getUTCHours()}h ${euros(cents)}`)
  console.log(`  billing    ${invoices.size} invoices, ${euros(billed)}`)
  console.log(`  search     ${ordersWith('lamp').length} orders with a lamp`)
  console.log(`  analytics  ${counted.join(', ')}`)
}

function euros(cents: number): string {
  return `${(cents / 100).toFixed(2)} €`
}
