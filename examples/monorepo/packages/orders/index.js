// The topics and the message format that the API and the workers share.

export const topics = { orders: 'orders', invoices: 'invoices' }

/** The number of orders that can be worked on in parallel. */
export const numPartitions = 6

/** @typedef {{ id: string, customer: string, cents: number }} Order */

/** @returns {value is Order} */
export function isOrder(value) {
  const { id, customer, cents } = value ?? {}
  return typeof id === 'string' && typeof customer === 'string' && Number.isInteger(cents)
}
