// Connects to Redis with the `bullmq` and `ioredis` of the user's project. No message shows the
// URL, because it can hold a password.

import { createRequire } from 'node:module'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { unescape as decoded } from 'node:querystring'
import { ConfigError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { checkVersion, splitLast } from '@klamm/client/internal/bullmq'
import type { Queue } from 'bullmq'
import { InvalidArgumentError } from 'commander'
import type { Redis } from 'ioredis'

const maxNamedQueues = 100

export interface RedisAddress {
  readonly host: string
  readonly port: number
  readonly db: number
  readonly username: string
  readonly password: string
  readonly isTls: boolean
}

export function addressOf(text: string, otherPassword = ''): RedisAddress {
  const invalid = new InvalidArgumentError(
    '--from must be redis://[user:password@]host:port[/db], or rediss://… for TLS; ' +
      'percent-encode the password, or put it in the variable REDISCLI_AUTH',
  )
  if (!URL.canParse(text)) throw invalid
  const url = new URL(text)
  const db = /^(?:\/(\d{0,9}))?$/.exec(url.pathname)
  const isPlain = url.hostname !== '' && url.search + url.hash === ''
  if (!/^rediss?:$/.test(url.protocol) || db === null || !isPlain) throw invalid
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || 6379),
    db: Number(db[1] ?? 0),
    username: decoded(url.username),
    password: decoded(url.password) || otherPassword,
    isTls: url.protocol === 'rediss:',
  }
}

/** Loads the packages that a program in the current directory would get. */
function libraries(): { Queue: typeof Queue; Redis: typeof Redis } {
  const load = createRequire(join(process.cwd(), 'index.js'))
  const missing = ['bullmq', 'ioredis'].filter(name => {
    try {
      return !load.resolve(name)
    } catch {
      return true
    }
  })
  if (missing.length > 0) {
    throw new ConfigError(
      `the import reads Redis with your project's packages, but ${process.cwd()} has no ` +
        `${missing.join(' and no ')}; run it in the project, or run npm install ${missing.join(' ')}`,
    )
  }
  checkVersion(load('bullmq/package.json').version)
  return { Queue: load('bullmq').Queue, Redis: load('ioredis').default }
}

export class RedisServer implements Disposable {
  readonly client: Redis
  readonly #address: RedisAddress
  readonly #Queue: typeof Queue
  /** Commands only say that the connection is closed; this has the reason. */
  #lastError: Error | undefined

  constructor(address: RedisAddress, timeoutMs: number) {
    const { Queue, Redis } = libraries()
    const { host, port, username, password, isTls } = address
    this.#address = address
    this.#Queue = Queue
    this.client = new Redis({
      ...{ host, port, ...(username && { username }), ...(password && { password }) },
      ...(isTls && { tls: isIP(host) ? {} : { servername: host } }),
      lazyConnect: true,
      connectTimeout: timeoutMs,
      commandTimeout: timeoutMs,
      // The user can repeat the whole import, so an outage ends it.
      retryStrategy: () => null,
      maxRetriesPerRequest: 0,
    })
    this.client.on('error', error => {
      this.#lastError ??= error
    })
  }

  async connect(): Promise<void> {
    await this.read(async () => {
      await this.client.connect()
      // As an option, a database that does not exist would leave the client in database 0.
      if (this.#address.db !== 0) await this.client.select(this.#address.db)
    })
  }

  /** Runs calls to Redis, and gives their error its address and reason. */
  async read<T>(calls: () => Promise<T>): Promise<T> {
    this.#gatherWrites()
    try {
      return await calls()
    } catch (error) {
      const { host, port } = this.#address
      const { message, code } = (this.#lastError ?? error) as NodeJS.ErrnoException
      throw new ConfigError(`cannot read Redis at ${host}:${port}: ${message || code}`)
    }
  }

  /** Sends the commands of one turn of the event loop together. Each would be a system call. */
  #gatherWrites(): void {
    const { stream, status } = this.client
    if (status !== 'ready' || stream.writableCorked > 0) return
    stream.cork()
    nodeClock.setTimer(0, () => stream.uncork())
  }

  queue(prefix: string, name: string): Queue {
    const options = { connection: this.client, prefix, skipMetasUpdate: true }
    // The calls that fail report the errors.
    return new this.#Queue(name, { ...options, skipVersionCheck: true }).on('error', () => {})
  }

  /** A key can come more than once. */
  async *scan(pattern: string): AsyncGenerator<string[], void> {
    let cursor = '0'
    do {
      const [next, keys] = await this.read(() =>
        this.client.scan(cursor, 'MATCH', pattern, 'COUNT', 10_000),
      )
      yield keys
      cursor = next
    } while (cursor !== '0')
  }

  /**
   * The qualified names of all queues. BullMQ has no list of them, but each has a key with its
   * metadata. Outside `prefix`, other programs can have such keys, so it needs a sign of BullMQ.
   */
  async queues(prefix?: string): Promise<string[]> {
    const found = new Set<string>()
    const check = async (queue: string): Promise<void> => {
      const [own, name] = splitLast(queue)
      const isQueue =
        own === prefix ||
        (await this.client.type(`${queue}:events`).catch(denied)) === 'stream' ||
        (await this.client.hexists(`${queue}:meta`, 'opts.maxLenEvents').catch(denied))
      if (name !== '' && isQueue) found.add(queue)
    }
    for await (const keys of this.scan('*:*:meta'))
      await this.read(() => Promise.all(keys.map(key => check(splitLast(key)[0]))))
    return [...found].sort()
  }

  /** The first of the further queues that have jobs, or whose lists this user may not read. */
  async unreadableQueues(known: readonly string[]): Promise<string[]> {
    const found = new Set<string>()
    const check = async (queue: string): Promise<void> => {
      const lists = ['wait', 'paused', 'prioritized', 'delayed'].map(list => `${queue}:${list}`)
      const count = known.includes(queue) ? 0 : await this.client.exists(lists).catch(denied)
      if (count !== 0 && found.size < maxNamedQueues) found.add(queue)
    }
    for await (const keys of this.scan('*:*:id'))
      await this.read(() => Promise.all(keys.map(key => check(splitLast(key)[0]))))
    return [...found].sort()
  }

  /** The numbers of the server's other databases that have queues. No call may run meanwhile. */
  async otherDatabases(): Promise<number[]> {
    const { client } = this
    const found: number[] = []
    const keyspace = await this.read(() => client.info('keyspace').catch(denied))
    for (const db of (keyspace?.match(/(?<=^db)\d+/gm) ?? []).map(Number)) {
      if (db === this.#address.db || !(await this.read(() => client.select(db).catch(denied))))
        continue
      if ((await this.queues()).length > 0) found.push(db)
      await this.read(() => client.select(this.#address.db))
    }
    return found
  }

  [Symbol.dispose](): void {
    // Closing a connection that has ended would start a timer, which delays the exit.
    if (this.client.status !== 'end') this.client.disconnect()
  }
}

/** Redis refuses keys and commands that its ACLs keep from this user, and keys of other nodes. */
function denied(error: Error): undefined {
  if (error.name !== 'ReplyError') throw error
  return undefined
}
