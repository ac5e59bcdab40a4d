// The outbox table of a recorded release (0.3.0 and later), as the statements that create and
// fill it. Recording them needs no PostgreSQL.

import { outboxTableSql } from '@klamm/client'
import { startCluster } from '@klamm/cluster'

export type Statement = readonly [text: string, values: readonly unknown[]]

export async function outboxStatements(): Promise<Statement[]> {
  const statements: Statement[] = [[outboxTableSql(), []]]
  const query = async (text: string, values: unknown[]) => {
    statements.push([text, values])
    return { rows: [] }
  }
  await using cluster = await startCluster({ mode: 'inline', zones: 1, logLevel: 'error' })
  const mail = await cluster.client().queue('mail')
  const db = { query }
  await mail.add('welcome', { to: 'ada' }, { db, jobId: 'ada', group: 'acme', priority: 3 })
  await mail.add('news', { to: 'bob' }, { db, attempts: 2 })
  return statements
}
