// Compares the history of a queue, taken from its logs and its partition leaders, with the calls
// that its programs made and the results that they received.
//
// QUE-1 every job is completed or dead-lettered    QUE-4 each job and tick is enqueued once
// QUE-2 no job is enqueued before it is due        QUE-5 jobs with the same key stay in order
// QUE-3 a confirmed completion is final            QUE-6 no aborted, removed or dropped job runs
// SHR-5 only committed jobs are delivered

import { type JobPriority, priorityTopicOf } from '@klamm/protocol'
import { demand } from '../violation.ts'
import { cronIntervalMs, type JobGhost, queueName } from './job-ghost.ts'
import type { LoggedJob } from './job-log.ts'
import { type LockEvent, placeKey } from './lock-checker.ts'

export interface QueueHistory {
  readonly ghost: JobGhost
  readonly attempts: number
  /** The records of the topics that workers read, each partition in order. */
  readonly records: readonly LoggedJob[]
  readonly deadLetters: readonly LoggedJob[]
  readonly events: readonly LockEvent[]
  /** How far a broker's clock may have jumped back. */
  readonly maxSkewMs: number
}

/** QUE-1. Describes a job that is neither completed nor dead-lettered yet. */
export function unfinishedJob({
  ghost,
  records,
  deadLetters,
  events,
}: QueueHistory): string | undefined {
  const enqueued = records.filter(isCommitted)
  const accepted = new Set(events.filter(({ type }) => type === 'accept').map(placeKey))
  const finished = new Set(deadLetters.map(({ name }) => name))
  for (const record of enqueued) {
    const { name } = record
    const mayAccept =
      ghost.succeeded.has(name) || ghost.added.get(name)?.cancellation === 'requested'
    if (mayAccept && accepted.has(placeKey(record))) finished.add(name)
  }
  const left = enqueued.find(({ name }) => !finished.has(name))
  if (left !== undefined)
    return `${left.name} at ${placeKey(left)} is neither completed nor a dead letter`
  const ids = new Set(enqueued.map(({ id }) => id))
  for (const { data, result, cancellation, options } of ghost.added.values()) {
    if (result === 'stored' && cancellation === 'none' && !finished.has(data)) {
      return `${data} was acknowledged, and is not enqueued`
    }
    if (result === 'duplicate' && !ids.has(options.jobId ?? '')) {
      return `${data} was dropped as a duplicate, and no job with its id is enqueued`
    }
  }
  return undefined
}

export function checkQueueHistory(history: QueueHistory): void {
  checkIsolation(history)
  checkEnqueued(history)
  checkTicks(history)
  checkDeliveries(history)
  checkDeadLetters(history)
  checkOrderOfAdding(history)
  checkOrderOfDelivery(history)
}

function checkIsolation({ records, events }: QueueHistory): void {
  const committed = new Set(records.filter(isCommitted).map(placeKey))
  for (const event of events) {
    demand('SHR-5', event.type !== 'deliver' || committed.has(placeKey(event)), () => {
      return `${placeKey(event)} was delivered at ${event.atMs}, and is not committed`
    })
  }
}

function checkEnqueued({ ghost, records, maxSkewMs }: QueueHistory): void {
  const places = new Map<string, string>()
  for (const record of records.filter(isCommitted)) {
    const { name, id, earlierAttempts, topic, timestamp, dueMs } = record
    const where = `${name} is at ${placeKey(record)}`
    // Jobs that share a `jobId` count as one.
    const copy = `${id} after ${earlierAttempts} attempts`
    const isOnce = !places.has(copy) || record.isStoredAgain
    demand('QUE-4', isOnce, () => `${where}, and ${copy} is at ${places.get(copy)}`)
    places.set(copy, placeKey(record))
    demand('QUE-2', timestamp >= dueMs - maxSkewMs, () => `${where}, ${dueMs - timestamp} ms early`)
    const added = ghost.added.get(name)
    if (added === undefined) {
      demand('phantom', tickOf(record) !== undefined, () => `${where}, and was never added`)
      continue
    }
    const { result, cancellation, options } = added
    demand(
      'QUE-6',
      result !== 'aborted' && result !== 'duplicate',
      () => `${where}, although it was ${result}`,
    )
    demand('QUE-6', cancellation !== 'removed', () => `${where}, although it was removed`)
    const isInPlace =
      topic === priorityTopicOf(queueName, (options.priority ?? 'normal') as JobPriority) &&
      record.key === options.key
    demand(
      'QUE-4',
      isInPlace,
      () => `${where} with key ${record.key}, for ${JSON.stringify(options)}`,
    )
  }
}

/** With `missed: 'all'`, no tick between the first and the last may be skipped. */
function checkTicks({ records }: QueueHistory): void {
  const ticks = [...new Set(records.flatMap(record => tickOf(record) ?? []))].sort((a, b) => a - b)
  for (const [i, tickMs] of ticks.entries()) {
    const expectedMs = (ticks[0] ?? 0) + i * cronIntervalMs
    demand('QUE-4', tickMs === expectedMs, () => `the tick of ${expectedMs} was not enqueued`)
  }
}

function checkDeliveries({ ghost, records, events, attempts }: QueueHistory): void {
  const byPlace = new Map(records.map(record => [placeKey(record), record]))
  const twice = storedTwice(records)
  for (const [i, event] of events.entries()) {
    if (event.type !== 'deliver') continue
    const record = byPlace.get(placeKey(event))
    const what = `${record?.name} at ${placeKey(event)} was delivered at ${event.atMs}`
    if (record === undefined) continue
    const attempt = record.earlierAttempts + event.deliveryCount
    // `LockChecker` checks that a delivery beyond the limit is made alone.
    demand('SHR-3', attempt <= attempts + 1, () => `${what} for attempt ${attempt} of ${attempts}`)
    const isAfter = i >= (ghost.confirmedAt.get(record.name) ?? Number.POSITIVE_INFINITY)
    const isFinal = !isAfter || twice.has(record.name)
    demand('QUE-3', isFinal, () => `${what}, after its completion was confirmed`)
  }
}

function checkDeadLetters({ ghost, records, deadLetters, attempts }: QueueHistory): void {
  const twice = storedTwice(records)
  for (const { name, deliveryCount } of deadLetters) {
    demand(
      'QUE-3',
      !ghost.confirmedAt.has(name) || twice.has(name),
      () => `${name} is a dead letter, although its completion was confirmed`,
    )
    demand('QUE-1', deliveryCount >= attempts || ghost.unrecoverable.has(name), () => {
      return `${name} is a dead letter after ${deliveryCount} of ${attempts} attempts`
    })
  }
}

function checkOrderOfAdding({ ghost, records }: QueueHistory): void {
  const originals = records.filter(({ isStoredAgain }) => !isStoredAgain)
  const byName = new Map(originals.map(record => [record.name, record]))
  const last = new Map<string, LoggedJob>()
  for (const { data, sequence, result } of ghost.added.values()) {
    const record = byName.get(data)
    if (sequence === undefined || record === undefined || result !== 'stored') continue
    const before = last.get(sequence) ?? record
    demand('QUE-5', before.partition === record.partition && before.offset <= record.offset, () => {
      return `${before.name} at ${placeKey(before)} was added before ${data} at ${placeKey(record)}`
    })
    last.set(sequence, record)
  }
}

/** A job is delivered only after the previous one of its key is finished. */
function checkOrderOfDelivery({ records, events, deadLetters }: QueueHistory): void {
  const previous = new Map<string, LoggedJob | undefined>()
  const lastOfKey = new Map<string, LoggedJob>()
  for (const record of records.filter(isCommitted)) {
    if (record.key === undefined) continue
    previous.set(placeKey(record), lastOfKey.get(record.key))
    lastOfKey.set(record.key, record)
  }
  const dead = new Set(deadLetters.map(({ name }) => name))
  const lastEvents = new Map<string, { readonly index: number; readonly type: string }>()
  for (const [index, event] of events.entries()) {
    if (!event.isFenced) lastEvents.set(placeKey(event), { index, type: event.type })
  }
  for (const [index, event] of events.entries()) {
    const before = previous.get(placeKey(event))
    if (event.type !== 'deliver' || before === undefined) continue
    const last = lastEvents.get(placeKey(before))
    const isOver =
      last !== undefined && last.index < index && (last.type === 'accept' || dead.has(before.name))
    demand('QUE-5', isOver, () => {
      return `${placeKey(event)} was delivered at ${event.atMs}, before ${placeKey(before)} of its key was finished`
    })
  }
}

/** The tick time of a job from the cron schedule. Undefined for other jobs. */
export function tickOf({ name, id }: LoggedJob): number | undefined {
  return name === id && id.includes(':') ? Number(id.split(':').at(-1)) : undefined
}

/** The jobs of which a second copy may run after the first has ended. */
function storedTwice(records: readonly LoggedJob[]): Set<string> {
  return new Set(records.filter(({ isStoredAgain }) => isStoredAgain).map(({ name }) => name))
}

function isCommitted({ transaction }: LoggedJob): boolean {
  return transaction === 'committed'
}
