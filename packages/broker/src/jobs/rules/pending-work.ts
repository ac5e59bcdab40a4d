// What a store is doing now, and when its jobs next need it. A test cluster's clock asks this, to
// skip only the time in which nothing happens.

import type { TopicPosition } from '@klamm/protocol/subscriptions'
import { readFact } from '../state/id-facts.ts'
import { never, readJob } from '../state/job.ts'
import { kinds } from '../state/keys.ts'
import { nextFreeMs } from '../state/rate-window.ts'
import type { Store } from '../state/store.ts'
import { digitCount, numberAt } from '../table/core/key-parts.ts'
import { agreesOnState, hasClaimable, queueHeldBy } from './claiming.ts'
import { nextLateRead } from './late-events.ts'
import { awaitedPosition } from './subscribing.ts'

export interface PendingWork {
  /** One phrase for each thing that is under way. It changes only when that makes progress. */
  readonly underWay: readonly string[]
  /** The next wall time at which a job can start or be added. It may have passed. */
  readonly dueMs: number | undefined
  /** For a subscription: events from here on are under way too. Other brokers may have them. */
  readonly awaited?: TopicPosition | undefined
}

/** The timers of the other kinds only delete rows. */
const jobTimers: readonly string[] = [kinds.scheduler, kinds.job, kinds.group]
const maxTimersRead = 1_000
const maxListedJobs = 100

export function pendingWork(store: Store): PendingWork {
  if (store.kind.hasOwnWorkers) return { underWay: [], dueMs: undefined }
  const { meta, rows, rules } = store
  const delayed = rows.first(kinds.delayed)?.[0]
  const isLimited = meta.counts.waiting > 0 && queueHeldBy(store) === 'rate'
  const dueMs = Math.min(
    delayed === undefined ? never : numberAt(delayed, 1),
    nextTimerMs(store),
    (isLimited ? nextFreeMs(meta.starts, rules.rate) : undefined) ?? never,
  )
  return {
    underWay: underWay(store),
    dueMs: dueMs < never ? dueMs : undefined,
    awaited: awaitedPosition(store),
  }
}

/** May be too early, but never too late. */
function nextTimerMs(store: Store): number {
  const timers = store.rows.under(kinds.timer, maxTimersRead)
  const found = timers.find(
    ([key]) => jobTimers.includes(key.charAt(1 + digitCount)) && !isIdleTick(store, key),
  )
  const [key] = found ?? timers[maxTimersRead - 1] ?? []
  return key === undefined ? never : numberAt(key, 1)
}

/** A paused or removed scheduler adds no job. Its due ticks must still pass before a resume. */
function isIdleTick(store: Store, timer: string): boolean {
  if (timer.charAt(1 + digitCount) !== kinds.scheduler || numberAt(timer, 1) <= store.nowMs)
    return false
  return readFact(store, 'override', JSON.parse(timer.slice(2 + digitCount))) !== undefined
}

function underWay(store: Store): string[] {
  const { meta, workers } = store
  const phrases: string[] = []
  const connected = [...workers.byId.values()].filter(({ isDisconnected }) => !isDisconnected)
  // The newest claims show the progress, if there are too many to list.
  const claims = connected.flatMap(({ claims }) => [...claims].slice(-maxListedJobs))
  for (const [number, start] of claims) {
    phrases.push(`job ${readJob(store, number)?.id} is running (start ${start})`)
  }
  const free = connected.filter(({ capacity, claims }) => claims.size < capacity)
  if (
    free.some(worker => agreesOnState(store, worker) && hasClaimable(store, worker.version, worker))
  ) {
    phrases.push(`a free worker has not taken any of ${meta.counts.waiting} waiting job(s)`)
  }
  const late = meta.subscription && awaitedPosition(store) && nextLateRead(store, meta.subscription)
  if (late)
    phrases.push(`late events are read at offset ${late.offset} of partition ${late.partition}`)
  if (meta.outbox > 0) {
    phrases.push(`${meta.outbox} of ${meta.message} message(s) to other queues are not delivered`)
  }
  return phrases
}
