// The program of `bullmq.ts`, with BullMQ's own backend for PostgreSQL.

import { setTimeout as sleep } from 'node:timers/promises'
import { type BullMq, bullMqQueue } from './bullmq.ts'
import { type Contestant, loadPeer } from './contestant.ts'

interface Pg {
  readonly Pool: new (options: object) => { query(text: string): Promise<unknown> }
}

const { setDefaultBackendFactory, createPostgresBackend } = loadPeer<BullMq>('bullmq')
setDefaultBackendFactory(createPostgresBackend)

export const contestant: Contestant = async ([server = ''], name) => {
  const connectionString = `postgres://bench@${server}/postgres`
  const pool = new (loadPeer<Pg>('pg').Pool)({ connectionString, max: 1 })
  // PostgreSQL listens before it accepts sessions.
  while (!(await pool.query('SELECT 1').then(Boolean, () => false))) await sleep(100)
  const queue = await bullMqQueue(name, { connectionString, migrate: true })
  return {
    ...queue,
    async maintain() {
      await pool.query('VACUUM ANALYZE')
    },
  }
}
