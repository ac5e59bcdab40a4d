// pg-boss with a table of its own for each queue, batches, burst mode and its shortest polling
// interval. LISTEN/NOTIFY is on for latency only, because it slows down adding.

import { type Contestant, loadPeer, type Payload } from './contestant.ts'

interface PgBoss {
  on(event: 'error', listener: (error: Error) => void): void
  start(options: { attempts: number }): Promise<unknown>
  createQueue(name: string, options: object): Promise<void>
  getQueue(name: string): Promise<{ table: string }>
  send(name: string, data: Payload): Promise<unknown>
  insert(name: string, jobs: readonly { data: Payload }[]): Promise<unknown>
  work(
    name: string,
    options: object,
    handler: (jobs: readonly { data: Payload }[]) => Promise<void>,
  ): Promise<string>
  notifyWorker(workerId: string): void
  offWork(name: string, options: { wait: true }): Promise<void>
  getDb(): { executeSql(text: string): Promise<{ rows: { count: string }[] }> }
}

const { PgBoss } = loadPeer<{ PgBoss: new (options: object) => PgBoss }>('pg-boss')

/** The workers that share the concurrency: one fetches while the other waits for a commit. */
const maxWorkers = 2

export const contestant: Contestant = async ([server = ''], name) => {
  const notify = name === 'latency'
  const connectionString = `postgres://bench@${server}/postgres`
  const boss = new PgBoss({ connectionString, useListenNotify: notify })
  boss.on('error', console.error)
  // PostgreSQL listens before it accepts sessions.
  await boss.start({ attempts: 5 })
  await boss.createQueue(name, { partition: true, notify })
  const table = `pgboss.${(await boss.getQueue(name)).table}`
  const sql = (text: string) => boss.getDb().executeSql(text)
  return {
    add: payload => boss.send(name, payload),
    addBulk: (payloads, ids) =>
      boss.insert(
        name,
        payloads.map((data, i) => (ids ? { data, id: ids[i] } : { data })),
      ),
    async work(concurrency, handle) {
      // NOTIFY wakes all workers, and only one of them would find the job.
      const localConcurrency = notify ? 1 : Math.min(concurrency, maxWorkers)
      const batchSize = concurrency / localConcurrency
      const polling = { pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 }
      const options = { localConcurrency, batchSize, burstWhenBatchFull: true, ...polling }
      const id: string = await boss.work(name, options, async jobs => {
        for (const { data } of jobs) handle(data)
        // Burst mode does not apply to batches of one job.
        if (batchSize === 1) boss.notifyWorker(id)
      })
      // It has no event for a completion, but waits for those in progress when it stops.
      const stop = () => boss.offWork(name, { wait: true })
      return { confirmed: stop, close: stop }
    },
    async unfinished() {
      const { rows } = await sql(`SELECT count(*) FROM ${table} WHERE state <> 'completed'`)
      const count = Number(rows[0]?.count)
      // The next run starts without dead rows, as if retention and vacuum had kept up.
      if (count === 0) await sql(`TRUNCATE ${table}`)
      return count
    },
    async maintain() {
      await sql(`ANALYZE ${table}`)
    },
  }
}
