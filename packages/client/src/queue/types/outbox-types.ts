// The public types of the PostgreSQL outbox.

/** A PostgreSQL connection or pool, such as those of `pg` and TypeORM. */
export interface Queryable {
  /** Runs one statement with the parameters `$1`, `$2` and so on. */
  query(text: string, values: unknown[]): PromiseLike<{ readonly rows: readonly unknown[] }>
}

/** A transaction, client or pool of Prisma, Drizzle, Knex, Kysely, postgres.js or Sequelize. */
export type SqlClient =
  | { $queryRawUnsafe(...args: never[]): unknown }
  | { execute(...args: never[]): unknown; selectDistinctOn(...args: never[]): unknown }
  | { raw(...args: never[]): unknown; queryBuilder(): unknown }
  | { executeQuery(...args: never[]): unknown; readonly isTransaction: boolean }
  | { unsafe(...args: never[]): unknown }
  | { afterCommit(...args: never[]): unknown }
  | { getDialect(): string }

/** Options of `Kafka.outbox`. */
export interface OutboxOptions {
  /** Each statement must commit on its own. The relay holds no connection between statements. */
  readonly pool: Queryable | SqlClient
  /** The same as the option `outboxTable` of the queues. Default: `klamm_outbox`. */
  readonly table?: string | undefined
  /** Creates the table if it is missing. Default: false. */
  readonly createTable?: boolean | undefined
  /** How often the relay looks for new rows, in ms. Default: 200. */
  readonly pollInterval?: number | undefined
  /**
   * How long a statement may take before it counts as failed, in ms. Default: twice as long as it
   * last took, up to 5 minutes; at least 10 s for relaying, and 60 s for opening and the methods.
   */
  readonly queryTimeout?: number | undefined
  /**
   * How long other relays leave alone the rows that this one is sending, in ms. After a crash or an
   * error, the rows are sent again when this time has passed. Default: 5 s.
   */
  readonly lease?: number | undefined
  /**
   * How long the brokers remember that a row was added, in ms. If a relay dies between adding rows
   * and deleting them, the next relay must run within this time. Default: 24 hours.
   */
  readonly dedupFor?: number | undefined
}

/** A job that the brokers refused. Its row stays in the table. */
export interface RejectedJob {
  readonly queue: string
  /** Set for an event. `queue` is then its topic, and `id` has its name and key. */
  readonly isEvent?: true
  readonly id: string
  readonly error: string
  /** When the row was inserted. */
  readonly addedAt: number
}

/** The rows of an outbox table, as `Outbox.getCounts` reports them. */
export interface OutboxCounts {
  readonly pending: number
  readonly rejected: number
  /** When the oldest pending row was inserted. */
  readonly oldestPendingAt: number | undefined
}

/** The events of an `Outbox`, with their arguments. */
export interface OutboxEvents {
  /** A job was set aside. */
  rejected: RejectedJob
  /** The database or a queue is not available. The relay keeps the rows and tries again. */
  error: Error
}
