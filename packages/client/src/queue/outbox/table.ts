// The outbox table and every statement on it. Parameters and results are text, so that they do not
// depend on a driver's type conversions, and results have no name that a camel-case plugin changes.
// Rows are deleted once they are relayed, and there is no cursor, because row ids are committed
// out of order.

import { invalid } from '../../errors.ts'
import { quotedTable } from '../options/options.ts'
import type { OutboxCounts, RejectedJob } from '../types/outbox-types.ts'
import { hasSqlState, rowsOf } from './libraries.ts'

export const defaultOutboxTable = 'klamm_outbox'

/** One statement reads or inserts at most this many rows, and about this many bytes. */
export const batchRows = 500
const batchBytes = 4 * 1024 * 1024

/** One poll finds at most this many queues; the next poll continues after them. */
export const maxPolledQueues = 1_000

export interface NewRow {
  /** A copy for people, in which unstorable characters are replaced. */
  readonly jobId: string
  /** The JSON of the job without its data. */
  readonly job: string
  /** In base64. */
  readonly data: string | null
}

export interface Row extends NewRow {
  readonly rowId: string
  /** Identifies the row among those of all tables. */
  readonly token: string
  readonly addedAt: string
}

/**
 * The statement that creates the outbox table, for a migration. `table` is a name, or a schema and
 * a name separated by a dot. Both are case-sensitive.
 */
export function outboxTableSql(table: string = defaultOutboxTable): string {
  return `CREATE TABLE IF NOT EXISTS ${quotedTable('table', table)} (
  id bigint GENERATED ALWAYS AS IDENTITY,
  token uuid NOT NULL DEFAULT gen_random_uuid(),
  queue text COLLATE "C" NOT NULL,
  job_id text NOT NULL,
  job text NOT NULL,
  data bytea,
  added_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  leased_until timestamptz,
  rejected boolean NOT NULL DEFAULT false,
  error text,
  PRIMARY KEY (rejected, queue, id)
)`
}

const epochMs = (time: string): string => `floor(extract(epoch FROM ${time}) * 1000)::bigint::text`
const pendingOfQueue = 'NOT rejected AND queue = $1'

/** No queue's name starts with a space. */
const topicPrefix = ' topic '

/** The column `queue` of a topic's events. */
export function queueOfTopic(topic: string): string {
  return `${topicPrefix}${topic}`
}

/** Undefined for the name of a queue. */
export function topicOfQueue(queue: string): string | undefined {
  return queue.startsWith(topicPrefix) ? queue.slice(topicPrefix.length) : undefined
}

/** The fields of a `RejectedJob` that name its queue or topic. */
export function destinationOf(queue: string): Pick<RejectedJob, 'queue' | 'isEvent'> {
  const topic = topicOfQueue(queue)
  return topic === undefined ? { queue } : { queue: topic, isEvent: true }
}

/**
 * The present time for `leased_until`, and its value without a lease. For events, both are a
 * century ahead, which is how the rows of existing tables are stored.
 */
function leaseTimes(queue: string): { readonly now: string; readonly free: string } {
  if (topicOfQueue(queue) === undefined) return { now: 'clock_timestamp()', free: 'NULL' }
  const now = "clock_timestamp() + interval '1000000 hours'"
  return { now, free: `${now} - interval '24 hours'` }
}

/** Runs one statement, and resolves with the driver's result. */
type Run = (text: string, values: string[]) => unknown

export class OutboxTable {
  readonly #run: Run
  readonly #name: string
  readonly #table: string

  constructor(run: Run, name: string = defaultOutboxTable) {
    this.#run = run
    this.#name = name
    this.#table = quotedTable('table', name)
  }

  /** Rejects unless the table exists or is created. */
  async open(create: boolean): Promise<void> {
    const sql = 'SELECT 1 WHERE to_regclass($1) IS NOT NULL'
    const exists = async (): Promise<boolean> => (await this.#query(sql, this.#table)).length > 0
    if (await exists()) return
    if (!create) throw this.#missing()
    try {
      await this.#execute(outboxTableSql(this.#name))
    } catch (error) {
      // IF NOT EXISTS fails if another connection creates the table at the same moment.
      if (!(await exists())) throw error
    }
  }

  async insert(queue: string, rows: readonly NewRow[]): Promise<void> {
    const [column, lease] =
      topicOfQueue(queue) === undefined
        ? ['', '']
        : [', leased_until', `, ${leaseTimes(queue).free}`]
    const sql = `INSERT INTO ${this.#table} (queue, job_id, job, data${column})
      SELECT $1, r->>0, r->>1, decode(r->>2, 'base64')${lease}
      FROM json_array_elements($2::text::json) WITH ORDINALITY AS given(r, n) ORDER BY n`
    for (const batch of batchesOf(rows)) {
      const values = batch.map(({ jobId, job, data }) => [storable(jobId), job, data])
      await this.#execute(sql, queue, JSON.stringify(values))
    }
  }

  /** The queues with pending rows, by name. It costs one index look-up for each. */
  async queuesAfter(queue: string): Promise<string[]> {
    const next = (after: string): string =>
      `(SELECT min(queue) FROM ${this.#table} WHERE NOT rejected AND queue > ${after})`
    const sql = `WITH RECURSIVE found(name) AS (
        SELECT ${next('$1')} UNION ALL SELECT ${next('name')} FROM found WHERE name IS NOT NULL
      ) SELECT name FROM found WHERE name IS NOT NULL LIMIT ${maxPolledQueues}`
    return (await this.#query<{ name: string }>(sql, queue)).map(({ name }) => name)
  }

  /**
   * Leases the first pending row of a queue, and returns it with those that follow it. Returns
   * nothing if it is leased already. The lease only saves work: two relays may send the same rows.
   */
  lease(queue: string, leaseMs: number): Promise<Row[]> {
    const { now } = leaseTimes(queue)
    const sql = `WITH leased AS (
        UPDATE ${this.#table} SET leased_until = ${now} + $2::text::interval
        WHERE ${pendingOfQueue}
          AND id = (SELECT min(id) FROM ${this.#table} WHERE ${pendingOfQueue})
          AND (leased_until IS NULL OR leased_until <= ${now})
        RETURNING id
      ), batch AS (
        SELECT *, sum(octet_length(job) + coalesce(octet_length(data), 0))
          OVER (ORDER BY id ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before
        FROM (SELECT * FROM ${this.#table} WHERE ${pendingOfQueue} AND EXISTS (SELECT FROM leased)
          ORDER BY id LIMIT ${batchRows}) AS first_rows
      ) SELECT id::text AS "rowId", token::text AS token, job_id AS "jobId", job,
        translate(encode(data, 'base64'), chr(10), '') AS data, ${epochMs('added_at')} AS "addedAt"
      FROM batch WHERE coalesce(bytes_before, 0) < ${batchBytes} ORDER BY id`
    return this.#query(sql, queue, `${leaseMs} milliseconds`)
  }

  async delete(queue: string, rowIds: readonly string[]): Promise<void> {
    // Locking in order keeps two relays that delete the same rows from a deadlock. The arrays avoid
    // a join, which takes quadratic time when the statistics say that the table is empty.
    const sql = `DELETE FROM ${this.#table} WHERE ${pendingOfQueue} AND id = ANY(ARRAY(
      SELECT id FROM ${this.#table} WHERE ${pendingOfQueue}
        AND id = ANY(ARRAY(SELECT unnest($2::text::bigint[]))) ORDER BY id FOR UPDATE))`
    await this.#execute(sql, queue, `{${rowIds.join(',')}}`)
  }

  /** False if another relay has done so. */
  async setAside(queue: string, rowId: string, error: string): Promise<boolean> {
    const { free } = leaseTimes(queue)
    const sql = `UPDATE ${this.#table} SET rejected = true, error = $3, leased_until = ${free}
      WHERE ${pendingOfQueue} AND id = $2::text::bigint RETURNING 1`
    return (await this.#query(sql, queue, rowId, storable(error))).length > 0
  }

  async rejected(limit: number): Promise<RejectedJob[]> {
    const sql = `SELECT queue, job_id AS job, coalesce(error, '') AS error,
      ${epochMs('added_at')} AS at FROM ${this.#table} WHERE rejected
      ORDER BY id DESC LIMIT $1::text::integer`
    const rows = await this.#query<Record<'queue' | 'job' | 'error' | 'at', string>>(
      sql,
      `${limit}`,
    )
    return rows.map(({ queue, job: id, error, at }) => ({
      ...destinationOf(queue),
      id,
      error,
      addedAt: +at,
    }))
  }

  async retryRejected(): Promise<number> {
    const sql = `WITH retried AS (
        UPDATE ${this.#table} SET rejected = false, error = NULL WHERE rejected RETURNING 1
      ) SELECT count(*)::text AS count FROM retried`
    const [row] = await this.#query<{ count: string }>(sql)
    return Number(row?.count)
  }

  async counts(): Promise<OutboxCounts> {
    const sql = `SELECT (count(*) FILTER (WHERE NOT rejected))::text AS pending,
      (count(*) FILTER (WHERE rejected))::text AS rejected,
      ${epochMs('min(added_at) FILTER (WHERE NOT rejected)')} AS oldest FROM ${this.#table}`
    const [row] = await this.#query<Record<'pending' | 'rejected' | 'oldest', string | null>>(sql)
    return {
      pending: Number(row?.pending),
      rejected: Number(row?.rejected),
      oldestPendingAt: row?.oldest ? Number(row.oldest) : undefined,
    }
  }

  async #query<T>(text: string, ...values: string[]): Promise<T[]> {
    return rowsOf(await this.#execute(text, ...values)) as T[]
  }

  /** The driver's other errors pass unchanged, so that the caller can retry its transaction. */
  async #execute(text: string, ...values: string[]): Promise<unknown> {
    try {
      return await this.#run(text, values)
    } catch (error) {
      const undefinedTable = '42P01'
      throw hasSqlState(error, undefinedTable) ? this.#missing() : error
    }
  }

  #missing(): Error {
    const ways = 'run outboxTableSql() in a migration, or pass createTable: true to kafka.outbox()'
    return invalid(`the outbox table ${this.#table} does not exist; ${ways}`)
  }
}

/** PostgreSQL's text cannot hold NUL or half of a surrogate pair. */
function storable(text: string): string {
  return text.replace(/[\0\p{Surrogate}]/gu, '\ufffd')
}

function* batchesOf(rows: readonly NewRow[]): Generator<readonly NewRow[]> {
  let [start, bytes] = [0, 0]
  for (const [i, { job, data }] of rows.entries()) {
    bytes += job.length + (data?.length ?? 0)
    if (bytes < batchBytes && i + 1 - start < batchRows && i + 1 < rows.length) continue
    yield rows.slice(start, i + 1)
    start = i + 1
    bytes = 0
  }
}
