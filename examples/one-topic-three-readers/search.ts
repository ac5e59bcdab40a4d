// Search indexes all orders. It consumes batches, so that one database transaction covers many
// orders.

import { DatabaseSync } from 'node:sqlite'
import { json, type Kafka } from 'klamm'
import { Order, topic } from './orders.ts'

const database = new DatabaseSync(':memory:')
database.exec('CREATE VIRTUAL TABLE orders USING fts5(id UNINDEXED, item)')
const forget = database.prepare('DELETE FROM orders WHERE id = ?')
const remember = database.prepare('INSERT INTO orders (id, item) VALUES (?, ?)')
const find = database.prepare('SELECT id FROM orders WHERE orders MATCH ? ORDER BY id')

export function ordersWith(words: string): string[] {
  return find.all(words).map(({ id }) => String(id))
}

export async function updateIndex(kafka: Kafka): Promise<void> {
  await using consumer = kafka.consumer({
    groupId: 'search',
    topics: [topic],
    fromBeginning: true,
    value: json(Order),
  })
  await Promise.all([
    consumer.run({
      eachBatch: ({ messages }) => {
        database.exec('BEGIN')
        try {
          for (const { value: order } of messages) {
            if (order === null) continue
            forget.run(order.id)
            remember.run(order.id, order.item)
          }
          database.exec('COMMIT')
        } finally {
          // A batch that has failed is delivered again, and must be able to begin.
          if (database.isTransaction) database.exec('ROLLBACK')
        }
      },
    }),
    consumer.caughtUp().then(() => consumer.stop()),
  ])
}
