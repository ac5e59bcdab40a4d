// Counts and logs the requests that a broker refuses because of its memory budget.

import { type Clock, type Logger, LogThrottle } from '@klamm/base/env'
import { type MemoryLimits, moreMemoryAdvice, type StateLimit } from '../config/memory-limits.ts'

/** For each limit that refuses requests: what is refused, and how to make room. */
const refusals = {
  groups: ['new groups and offsets', 'delete unused groups, lower offsets.retention.minutes'],
  members: ['group members', 'stop unused consumers'],
  transactions: ['new transactional ids', 'lower transactional.id.expiration.ms'],
  shareState: ['new share group state', 'delete unused queues and share groups'],
  metadata: ['new topics, configs, ACLs, quotas and users', 'delete unused ones'],
  replicas: ['new partitions', 'delete unused topics, add brokers'],
  producers: ['new producers', 'use fewer producers and keep them open'],
  connections: ['connections', 'close unused clients'],
  sharePartitions: ['to deliver from more share partitions', 'delete unused queues'],
  schemas: ['new schemas', 'delete unused subjects permanently'],
} as const satisfies Partial<Record<StateLimit | 'schemas', readonly [string, string]>>

export type RefusingLimit = keyof typeof refusals

export interface MemoryReport {
  readonly budgetBytes: number
  /** The number of refused requests since the broker started, by limit. */
  readonly refusals: Readonly<Record<string, number>>
}

/** The limits of one broker, and the place to report that one of them refused a request. */
export interface BrokerMemory {
  readonly limits: MemoryLimits
  refused(limit: RefusingLimit): void
}

const logPauseMs = 60_000

export class MemoryRefusals implements BrokerMemory {
  readonly limits: MemoryLimits
  readonly #clock: Clock
  readonly #log: Logger
  readonly #seen = new Map<string, { count: number; readonly throttle: LogThrottle }>()

  constructor(limits: MemoryLimits, { clock, log }: { clock: Clock; log: Logger }) {
    this.limits = limits
    this.#clock = clock
    this.#log = log
  }

  refused(limit: RefusingLimit): void {
    const seen = this.#seen.get(limit) ?? {
      count: 0,
      throttle: new LogThrottle(this.#clock, logPauseMs),
    }
    this.#seen.set(limit, seen)
    seen.count += 1
    seen.throttle.log(() => {
      const [what, remedy] = refusals[limit]
      this.#log.warn(
        `refusing ${what} to stay within the memory budget; ${remedy}, or ${moreMemoryAdvice}`,
        { limit, most: this.limits[limit], budgetBytes: this.limits.totalBytes, count: seen.count },
      )
    })
  }

  report(): MemoryReport {
    const counts = Object.keys(refusals).map(name => [name, this.#seen.get(name)?.count ?? 0])
    return { budgetBytes: this.limits.totalBytes, refusals: Object.fromEntries(counts) }
  }
}
