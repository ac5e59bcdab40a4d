// A relay that kills its own process after it has added a batch and before it deletes the rows.

import { Kafka } from '@klamm/client'
import pg from 'pg'

const [brokers = '', connectionString, table] = process.argv.slice(2)
const pool = new pg.Pool({ connectionString })

function query(text: string, values: unknown[]) {
  if (text.startsWith('DELETE')) process.kill(process.pid, 'SIGKILL')
  return pool.query(text, values)
}

const kafka = new Kafka({ brokers })
await kafka.outbox({ pool: { query }, table, lease: 100 })
