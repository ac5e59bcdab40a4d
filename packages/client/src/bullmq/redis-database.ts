// Keeps the queues of two Redis databases from becoming one. Klamm has a single namespace, so a
// queue belongs to the first database that an option `connection` names for it.

import { invalid } from '../errors.ts'

export interface RedisDatabase {
  readonly db: number
  /** Only compared within a process, because others may reach one server under another name. */
  readonly server: string | undefined
  /** False for an empty `connection`, as in a program that has left Redis. */
  readonly isNamed: boolean
}

/**
 * A stored format: the name of a field of the queue's meta, followed by the database's number.
 * Fields keep their order, so of two that are set concurrently the first one counts.
 */
const fieldPrefix = 'klamm.redisDb.'

/** `connection` has options, or is a client of ioredis or node-redis. */
export function databaseOf(connection: unknown): RedisDatabase | undefined {
  if (typeof connection !== 'object' || connection === null) return undefined
  const given = Object(Reflect.get(connection, 'options') ?? connection)
  const url = URL.canParse(given.url) ? new URL(given.url) : undefined
  const inUrl = /^\/(\d+)$/.exec(url?.pathname ?? '')?.[1] ?? url?.searchParams.get('db')
  const db = inUrl ?? given.db ?? given.database
  const { host, port, path } = { ...given.socket, ...given }
  const name = `${url?.hostname || host || 'localhost'}`.replace('127.0.0.1', 'localhost')
  const hasServer = (url ?? host ?? port ?? path) !== undefined
  const server = hasServer ? (path ?? `${name}:${(url ? url.port : port) || 6379}`) : undefined
  return { db: Number(db) || 0, server, isNamed: hasServer || db !== undefined }
}

/** Throws unless both may be the same database. */
export function checkSameDatabase(queue: string, first: RedisDatabase, next: RedisDatabase): void {
  const isSameServer = (first.server ?? next.server) === (next.server ?? first.server)
  if (first.db === next.db && isSameServer) return
  const [used, wanted] = [first, next].map(
    ({ db, server }) => `database ${db}${isSameServer ? '' : ` of ${server}`}`,
  )
  throw invalid(
    `the BullMQ queue ${queue} belongs to Redis ${used}, but this connection names ${wanted}. ` +
      'Klamm has no databases, so both would share their jobs. If they are different queues, ' +
      'give each its own option prefix; otherwise pass the same connection',
  )
}

export function fieldOf({ db }: RedisDatabase): readonly [string, string] {
  return [`${fieldPrefix}${db}`, '']
}

export function isDatabaseField([name]: readonly [string, string]): boolean {
  return name.startsWith(fieldPrefix)
}

/** The database to which a queue with these meta fields belongs, if any. */
export function storedDatabase(
  fields: readonly (readonly [string, string])[],
): RedisDatabase | undefined {
  const name = fields.find(isDatabaseField)?.[0]
  if (name === undefined) return undefined
  return { db: Number(name.slice(fieldPrefix.length)), server: undefined, isNamed: true }
}
