// The open queues of one backend factory. They share their connections, and each is closed when the
// last BullMQ object that has used it is.

import type { Clock } from '@klamm/base/env'
import { type ClientOwner, ownedClient, requireOpenOwner } from '../client-owner.ts'
import { type ClientCore, openCore } from '../core.ts'
import { applicationClock, nodeClock } from '../default-env.ts'
import type { Kafka } from '../kafka.ts'
import { SharedBrokers } from '../network/shared-brokers.ts'
import { Polls } from '../queue/store/polls.ts'
import { Link } from './link.ts'
import { checkSameDatabase, type RedisDatabase } from './redis-database.ts'

export class Links {
  readonly owner: ClientOwner | undefined
  /** The application's clock, which BullMQ uses too. A test may have replaced its timers. */
  readonly clock: Pick<Clock, 'wallMs' | 'setTimer'>
  readonly #openCore: () => ClientCore
  readonly #polls = new Polls()
  readonly #open = new Map<string, { readonly link: Link; users: number }>()

  constructor(kafka: Kafka) {
    const { options, owner } = kafka.origin()
    // BullMQ computes its due times from `Date.now()`, so it cannot follow a test cluster's clock.
    const given = options.env?.clock === owner?.clock ? undefined : options.env?.clock
    const steady = { ...options, env: { ...options.env, clock: given ?? nodeClock } }
    const brokers = new SharedBrokers()
    this.owner = owner
    this.clock = given ?? applicationClock
    this.#openCore = () => openCore(steady, undefined, brokers)
  }

  acquire(qualifiedName: string, database: RedisDatabase | undefined): Link {
    let entry = this.#open.get(qualifiedName)
    if (entry === undefined) {
      requireOpenOwner(this.owner)
      const core = this.#openCore()
      const link = new Link({
        qualifiedName,
        database,
        core,
        openCore: this.#openCore,
        polls: this.#polls,
      })
      this.owner?.adopt(ownedClient(core, { close: timeoutMs => link.close(timeoutMs) }))
      entry = { link, users: 0 }
      this.#open.set(qualifiedName, entry)
    }
    const first = entry.link.database
    if (first && database) checkSameDatabase(qualifiedName, first, database)
    entry.users += 1
    return entry.link
  }

  /** The commands of the link's user must have been answered, or given up. */
  async release(link: Link): Promise<void> {
    const entry = this.#open.get(link.qualifiedName)
    if (entry?.link !== link || --entry.users > 0) return
    this.#open.delete(link.qualifiedName)
    await link.close(0)
  }
}
