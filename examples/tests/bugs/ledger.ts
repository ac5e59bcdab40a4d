// Adds each deposit to a balance.

import { type Kafka, string } from 'klamm'
import { isBuggy } from './variant.ts'

/** Stands for a database. */
export interface Account {
  balance: number
  readonly booked: Set<string>
}

export async function runLedger(kafka: Kafka, account: Account): Promise<void> {
  const options = { groupId: 'ledger', topics: ['deposits'], fromBeginning: true }
  await using consumer = kafka.consumer({ ...options, value: string(), heartbeatIntervalMs: 100 })
  await consumer.run({
    eachMessage({ partition, offset, value }) {
      const id = `${partition}-${offset}`
      if (!isBuggy && account.booked.has(id)) return // the fix: a deposit can come twice
      account.booked.add(id)
      account.balance += Number(value)
    },
  })
}
