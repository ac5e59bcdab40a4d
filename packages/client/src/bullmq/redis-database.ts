// Keeps the queues of two Redis databases from becoming one. Klamm has a single namespace, so a
// queue belongs to the first database that an option `connection` names for it.

import { invalid } from '../errors.ts'

export interface RedisDatabase {
  readonly db: number
  /** `host:port`, a socket's path, or a `groupOf`. Two names of one server count as two servers. */
  readonly server: string | undefined
  /** False for an empty `connection`, as in a program that has left Redis. */
  readonly isNamed: boolean
}

/**
 * A stored format: the names of fields of the queue's meta, followed by the database's number, and
 * by `NUMBER.SERVER`. Fields keep their order, so of two concurrent ones the first counts.
 */
const prefixes = { db: 'klamm.redisDb.', server: 'klamm.redisServer.' }

type Field = readonly [name: string, value: string]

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
  const single = hasServer ? (path ?? `${name}:${(url ? url.port : port) || 6379}`) : undefined
  const nodes = given.sentinels ?? Reflect.get(connection, 'startupNodes')
  const server = Array.isArray(nodes) ? groupOf(given.name ?? 'cluster', nodes) : single
  return { db: Number(db) || 0, server, isNamed: (server ?? db) !== undefined }
}

/** A master with its Sentinels, or a Redis Cluster. A node may be a URL with a password. */
function groupOf(name: string, nodes: readonly unknown[]): string {
  const addresses = nodes.map(node => {
    const { host = 'localhost', port = 6379 } = Object(node)
    return typeof node === 'object' ? `${host}:${port}` : `${node}`.replace(/.*@|\?.*/g, '')
  })
  return `${name} at ${addresses.sort().join()}`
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
      'give each its own option prefix. If they are the same, or the server has a new address, ' +
      'pass connection: {} everywhere, because Klamm does not connect to Redis',
  )
}

/** The fields that claim a queue for `database`, as far as `stored` leaves that open. */
export function missingFields(stored: RedisDatabase | undefined, database: RedisDatabase): Field[] {
  const { db, server } = database
  const names = stored === undefined ? [`${prefixes.db}${db}`] : []
  // A connection that is about to be refused must leave nothing behind.
  if (server !== undefined && stored?.server === undefined && (stored?.db ?? db) === db)
    names.push(`${prefixes.server}${db}.${server}`)
  return names.map(name => [name, ''])
}

export function isDatabaseField([name]: Field): boolean {
  return Object.values(prefixes).some(prefix => name.startsWith(prefix))
}

/** The database to which a queue with these meta fields belongs, if any. */
export function storedDatabase(fields: readonly Field[]): RedisDatabase | undefined {
  const after = (prefix: string): string | undefined =>
    fields.find(([name]) => name.startsWith(prefix))?.[0].slice(prefix.length)
  const db = after(prefixes.db)
  if (db === undefined) return undefined
  return { db: Number(db), server: after(`${prefixes.server}${db}.`), isNamed: true }
}
