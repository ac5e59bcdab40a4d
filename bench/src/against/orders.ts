// Keyed JSON records that compress as an application's do.

import { randomInt, randomUUID } from 'node:crypto'

/** Every field has a fixed width, so that all orders have this size. */
export const orderBytes = orderOf(100_000).length

/** Lines of a key, a tab and an order. There are so many that no batch has one twice. */
export function orderLines(): string {
  const customers = Array.from({ length: 50_000 }, () => randomInt(100_000, 200_000))
  return customers.map(id => `customer-${id}\t${orderOf(id)}\n`).join('')
}

function orderOf(customerId: number): string {
  return JSON.stringify({
    id: randomUUID(),
    type: 'order.placed',
    at: new Date(1.8e12 + randomInt(1e7)),
    customer: { id: customerId, country: ['DE', 'KR', 'US'][randomInt(3)] },
    items: Array.from({ length: 5 }, () => ({
      sku: `SKU-${randomInt(1_000, 6_000)}`,
      quantity: randomInt(1, 5),
      cents: randomInt(1_000, 10_000),
      currency: 'EUR',
      warehouse: `w${randomInt(9)}`,
    })),
  })
}
