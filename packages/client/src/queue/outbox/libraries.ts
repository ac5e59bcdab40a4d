// Runs the outbox's statements through users' SQL libraries, and tells their pools from
// their transactions. A library is recognized by its methods, so none of them is imported.

import { invalid } from '../../errors.ts'
import type { Queryable } from '../types/outbox-types.ts'

export interface Database {
  /** The text has the parameters `$1`, `$2` and so on. Resolves with the driver's result. */
  run(text: string, values: string[], timeoutMs?: number): unknown
  /** Set if each statement is known to commit on its own: how to get a transaction instead. */
  readonly poolAdvice?: string | undefined
  /** Set if this is a single connection that is known to be outside a transaction. */
  readonly isIdle?: boolean
  /** Returns a function that stops listening. */
  onIdleError?(listener: (error: Error) => void): () => void
}

/** An object of a library, of which nothing is known but the methods that were looked for. */
type Having<Method extends string> = Record<Method, (...args: unknown[]) => unknown> & {
  readonly [name: string]: unknown
}

function has<Method extends string>(value: unknown, ...names: Method[]): value is Having<Method> {
  return names.every(name => typeof (value as Having<Method> | null)?.[name] === 'function')
}

/** Quoted identifiers are matched too, because a table's name may look like a parameter. */
const tokens = /"[^"]*"|\$(\d+)/g

const libraries: readonly ((db: unknown) => Database | undefined)[] = [
  function prisma(db) {
    if (!has(db, '$queryRawUnsafe')) return undefined
    return {
      run: (text, values) => db.$queryRawUnsafe(text, ...values),
      poolAdvice: db.$connect ? 'the tx of prisma.$transaction(async tx => …)' : undefined,
    }
  },
  function drizzle(db) {
    if (!has(db, 'execute', 'transaction', 'selectDistinctOn')) return undefined
    return {
      run: (sql, params) => db.execute({ getSQL: () => ({ toQuery: () => ({ sql, params }) }) }),
      poolAdvice: db.rollback ? undefined : 'the tx of db.transaction(async tx => …)',
    }
  },
  function knex(db) {
    if (!has(db, 'raw', 'queryBuilder')) return undefined
    return {
      run(text, values) {
        const bindings: unknown[] = []
        const sql = text.replace(tokens, (token, number?: string) => {
          if (number === undefined) return token.replaceAll('?', '\\?')
          bindings.push(values[Number(number) - 1])
          return '?'
        })
        return db.raw(sql, bindings)
      },
      poolAdvice: db.isTransaction ? undefined : 'the trx of knex.transaction(async trx => …)',
    }
  },
  function kysely(db) {
    if (!has(db, 'executeQuery', 'selectFrom')) return undefined
    return {
      run(sql, parameters) {
        const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] }
        return db.executeQuery({ sql, parameters, query, queryId: { queryId: 'klamm' } })
      },
      poolAdvice: db.isTransaction ? undefined : 'the trx of db.transaction().execute(trx => …)',
    }
  },
  function postgresJs(db) {
    if (!has(db, 'unsafe', 'file')) return undefined
    return {
      run: (text, values) => db.unsafe(text, values),
      poolAdvice: db.end ? 'the tx of sql.begin(async tx => …)' : undefined,
    }
  },
  function sequelize(db) {
    const transaction = has(db, 'commit', 'afterCommit') ? db : undefined
    const instance = transaction ? transaction.sequelize : db
    if (!has(instance, 'query', 'getDialect')) return undefined
    return {
      run(text, bind) {
        const sql = text.replace(/"[^"]*"/g, name => name.replace(/\B\$/g, () => '$$'))
        return instance.query(sql, { bind, transaction, type: 'SELECT', raw: true })
      },
      poolAdvice: transaction ? undefined : 'the t of sequelize.transaction(async t => …)',
    }
  },
  function typeorm(db) {
    if (!has(db, 'query')) return undefined
    // A data source, a query runner and a repository each have an entity manager.
    const manager = db.manager ?? db
    if (!has(manager, 'getRepository', 'createQueryBuilder')) return undefined
    const advice = 'the manager of dataSource.transaction(async manager => …)'
    return {
      async run(text, values) {
        const result = (await db.query(text, values)) as unknown[]
        // An UPDATE or a DELETE resolves with its rows and their number.
        return Array.isArray(result[0]) ? result[0] : result
      },
      poolAdvice: manager.queryRunner ? undefined : advice,
    }
  },
  function pgPool(db) {
    if (!has(db, 'query', 'connect', 'on', 'off') || typeof db.idleCount !== 'number') {
      return undefined
    }
    const ownMs = (db.options as { readonly query_timeout?: number } | undefined)?.query_timeout
    return {
      // After its own timeout the pool closes the connection, which would stay in use otherwise.
      run: (text, values, timeoutMs) =>
        timeoutMs === undefined || (ownMs && ownMs < timeoutMs)
          ? db.query(text, values)
          : db.query({ text, values, query_timeout: timeoutMs }),
      poolAdvice: 'the client of pool.connect() that has run BEGIN',
      onIdleError(listener) {
        db.on('error', listener)
        return () => void db.off('error', listener)
      },
    }
  },
  function pgClient(db) {
    if (!has(db, 'query', 'getTransactionStatus')) return undefined
    return {
      run: (text, values) => db.query(text, values),
      // The status is that of the last response, and a statement in flight may be BEGIN.
      isIdle: db.readyForQuery === true && db.getTransactionStatus() === 'I',
    }
  },
]

export function databaseOf(option: string, db: unknown): Database {
  for (const library of libraries) {
    const database = library(db)
    if (database !== undefined) return database
  }
  if (has(db, 'query')) return { run: (text, values) => db.query(text, values) }
  // The value is not shown, because it may be a connection string or contain a password.
  const known = 'pg, postgres.js, Prisma, Drizzle, Knex, Kysely, Sequelize or TypeORM'
  const rule = `an object of ${known}, or have a method query(text, values)`
  throw invalid(`${option} must be ${rule}, got another value of type ${typeof db}`)
}

export function rowsOf(result: unknown): readonly unknown[] {
  const rows = (result as Awaited<ReturnType<Queryable['query']>> | undefined)?.rows ?? result
  if (Array.isArray(rows)) return rows
  throw invalid(`pool.query must resolve with { rows }, got another value of type ${typeof result}`)
}

/** Whether PostgreSQL's error, or one that a library has wrapped around it, has this SQLSTATE. */
export function hasSqlState(error: unknown, state: string, depth = 0): boolean {
  if (typeof error !== 'object' || error === null || depth > 4) return false
  const { code, originalCode, cause, original, meta, driverAdapterError } = error as Having<never>
  if (code === state || originalCode === state) return true
  const inner = [cause, original, meta, driverAdapterError]
  return inner.some(each => hasSqlState(each, state, depth + 1))
}
