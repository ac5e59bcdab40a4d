// Looks at the whole cluster: passes committed batches to the checker of each store, compares the
// replicas' tables with their logs (JOB-1), and says what is unfinished after the faults (JOB-8).

import { StorageError } from '@klamm/base/env'
import { headerText, isControlBatch, readRecords } from '@klamm/protocol'
import {
  ReclaimPolicy,
  slackBytes,
} from '../../../packages/broker/src/jobs/serving/core/reclaim-policy.ts'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { StoreReplica } from '../../../packages/broker/src/jobs/store-replica.ts'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { batchesOf, type ReadBatch, type Replica } from '../checkers/log-reading.ts'
import { method, together, type Undo } from '../mutations/patching.ts'
import { readsOf } from '../reads/uncached-disk.ts'
import { demand } from '../violation.ts'
import { groupOf, isFinal, type Job, Mail, Model, versionOf } from './model.ts'
import { deadLetterTopic, nameOf, partOf, places, type Scenario } from './scenario.ts'
import { StoreChecker } from './store-checker.ts'
import { changesOf, StoredRows } from './stored-rows.ts'

/** Replaces `slackBytes` in a scenario that reclaims often. */
const earlySlackBytes = 20_000

/** A job that is due later than this after the faults got its time from a clock that was ahead. */
const farMs = 20_000

export class Checkers implements Disposable {
  readonly stores: readonly StoreChecker[]
  readonly mail = new Mail()
  onElected: ((brokerId: number) => void) | undefined
  readonly #cluster: SimCluster
  readonly #scenario: Scenario
  readonly #replicas = new Map<Replica, { replica: StoreReplica; store: StoreChecker }>()
  /** The lock duration from each offset on, by partition and leader epoch. */
  readonly #versions = new Map<string, [offset: number, lockMs: number][]>()
  /** Where each log began when it was last checked. */
  readonly #logStarts = new WeakMap<Replica, number>()
  readonly #undo: Undo

  constructor(cluster: SimCluster, scenario: Scenario) {
    this.#cluster = cluster
    this.#scenario = scenario
    const virtualMs = (): number => cluster.world.scheduler.nowMs
    this.stores = places.map(place => {
      const model = new Model(place, this.mail, this.#settingsOf(place, 0))
      return new StoreChecker(model, virtualMs, scenario.hasClockJumps)
    })
    const [found, changing] = [this.#found.bind(this), this.#changing.bind(this)]
    this.#undo = together(
      method(StoreReplica.prototype, 'step', original => {
        return function (hasTurn) {
          found(this)
          return original.call(this, hasTurn)
        }
      }),
      method(ReclaimPolicy.prototype, 'isDue', original => {
        return function (usage, isCleaning) {
          const isEarly =
            scenario.reclaimsOften && usage.logBytes > 1.5 * usage.liveBytes + earlySlackBytes
          return isEarly || original.call(this, usage, isCleaning)
        }
      }),
      // With a tiny page cache, a turn may append as much as it cleans. The budget for copies ends
      // that with a rewrite, but only if it is as small, in proportion, as the early threshold.
      method(ReclaimPolicy.prototype, 'cleaned', original => {
        const isScaled = scenario.reclaimsOften && readsOf(scenario.seed) !== undefined
        const factor = isScaled ? slackBytes / earlySlackBytes : 1
        return function (usage, offset, logEndOffset, copiedBytes) {
          original.call(this, usage, offset, logEndOffset, factor * copiedBytes)
        }
      }),
      method(ReclaimPolicy.prototype, 'methodFor', original => {
        return function (usage, freeableBytes) {
          return original.call(this, usage, scenario.prefersCleaning ? 0 : freeableBytes)
        }
      }),
      method(StoreLeader.prototype, 'change', original => {
        return function <T>(this: StoreLeader, work: (store: StoreLeader['store']) => T) {
          changing(this)
          return original.call(this, work) as T
        }
      }),
    )
  }

  [Symbol.dispose](): void {
    this.#undo()
  }

  /** Call after every event. */
  readLogs(): void {
    for (const [partition, { store }] of this.#replicas) {
      const { highWatermark } = partition
      if (highWatermark <= store.endOffset || !this.#isRunning(partition)) continue
      for (const batch of readable(() => [
        ...batchesOf(partition, store.endOffset, highWatermark),
      ]) ?? []) {
        demand('JOB-1', batch.baseOffset === store.endOffset, () => `${store.name} has a gap`)
        store.committed(batch, () => this.#settingsAt(store, batch))
      }
    }
    for (const [partition, { store }] of this.#replicas) this.#checkReferences(partition, store)
  }

  /** Returns how many replicas were up to date, and so could be compared. */
  compareTables(): number {
    let count = 0
    for (const [partition, { replica, store }] of this.#replicas) {
      if (!this.#isRunning(partition)) this.#replicas.delete(partition)
      const { logEndOffset } = partition.log
      const isCommitted =
        partition.highWatermark === logEndOffset && logEndOffset === store.endOffset
      if (!this.#isRunning(partition) || !isCommitted || !replica.table.isCurrent) continue
      const rows = new Map<string, string>()
      const { tree } = replica.table
      if (!readable(() => tree.scan('', '~', (key, value) => !!rows.set(key, value)) ?? true)) {
        // A broker rebuilds a damaged page when it needs it, from the log that `replayLogs` checks.
        if (this.#scenario.hasCorruptTables) count += 1
        continue
      }
      mustEqual(store, `the table of broker ${partition.brokerId}`, rows)
      demand('JOB-1', tree.root.length === store.rows.length, () => `${store.name}: a wrong length`)
      count += 1
    }
    return count
  }

  /** Checks that what is left of each reclaimed log gives all rows. */
  replayLogs(): void {
    for (const [partition, { store }] of this.#replicas) {
      if (partition.log.logStartOffset === 0) continue
      const rows = new StoredRows()
      const batches = readable(() => [...batchesOf(partition, 0, store.endOffset)])
      if (batches === undefined || partition.highWatermark < store.endOffset) continue
      for (const { header, bytes } of batches) {
        if (!isControlBatch(header) || header.producerId >= 0 || header.baseSequence === -3)
          continue
        const text = Buffer.from([...readRecords(bytes, header)][0]?.value ?? []).toString()
        for (const [key, value] of changesOf(text)) rows.apply(key, value)
      }
      mustEqual(store, `a replay of the log of broker ${partition.brokerId}`, rows.all)
    }
  }

  /** Describes something that must still happen, if there is anything. */
  unfinished(): string | undefined {
    const [missing] = this.mail.linked.keys()
    if (missing !== undefined) return `job ${missing} has not arrived`
    for (const { name, model, produced, rows } of this.stores) {
      const record = produced[0] ?? model.mail.passedOn.get(name)?.[0]
      if (record !== undefined) return `the record ${record.id} is not a job of ${name}`
      if (rows.countOf('m') > 0) return `${name} has messages in its outbox`
      const job = [...model.jobs.values()].find(each => !this.#mayStay(model, each))
      if (job !== undefined) return `job ${job.id} of ${name} is ${job.state}`
    }
    return undefined
  }

  /** Describes a job that a worker may take, while only those of a higher version are before it. */
  passedOver(): string | undefined {
    for (const { name, model } of this.stores) {
      const waiting = [...model.jobs.values()].filter(({ state }) => state === 'waiting')
      // The jobs of a former order key may still be listed in their order.
      const wasOrdered = this.#scenario.settings[model.place.topic]?.some(each => each.isOrdered)
      const job = waiting.find(each => versionOf(each) === 0 && !(wasOrdered && groupOf(each)))
      if (job !== undefined) return `job ${job.id} of ${name} has no version, but is waiting`
    }
    return undefined
  }

  oversizedLog(): string | undefined {
    for (const [partition, { store }] of this.#replicas) {
      const { sizeBytes } = partition.log
      const liveBytes = store.rows.length + store.rows.referencedBytes
      const historyCount = store.rows.countOf('c') + store.rows.countOf('k')
      const maxBytes = 3 * liveBytes + 1_024 * historyCount + 530_000
      if (!this.#isRunning(partition) || sizeBytes <= maxBytes) continue
      return `${store.name} has ${liveBytes} bytes, but a log of ${sizeBytes}`
    }
    return undefined
  }

  /** Checks that Kafka's consumers have got each job that was due, and each that has died. */
  checkCopies(): void {
    for (const { name, model, visibleIds } of this.stores) {
      const [hidden] = model.dueIds.difference(visibleIds)
      demand('JOB-7', hidden === undefined, () => `job ${hidden} has no record in ${name}`)
    }
    const log = this.#cluster.running
      .flatMap(({ partitions }) => partitions.all)
      .find(({ topicName, leader }) => topicName === deadLetterTopic && leader !== undefined)
    const batches = log && readable(() => [...batchesOf(log, 0, log.log.logEndOffset)])
    if (batches === undefined || log?.log.logStartOffset !== 0) return
    const ids = batches.flatMap(({ bytes }) =>
      [...readRecords(bytes)].map(({ headers }) => headerText(headers, 'klamm.id')),
    )
    for (const [id, deaths] of this.mail.deaths) {
      const copies = ids.filter(each => each === id).length
      demand('JOB-7', copies >= deaths, () => `job ${id} has ${copies} of ${deaths} dead letters`)
    }
  }

  /** Call when all jobs have been removed. */
  checkEmpty(): void {
    for (const { name, rows } of this.stores) {
      // An id's row may outlast its job, if a timer is set to delete it.
      const timers = [...rows.all].filter(([key]) => key[0] === 'e')
      const timed = new Set(timers.map(([, value]) => value))
      const left = [...rows.all].find(([key, value]) => {
        if (key[0] === 'g') return /"(waiting|active|holding|turn)":[^0]/.test(value)
        if (key[0] === 'i') return !value.startsWith('[0,') && !timed.has(key)
        return !'HMehsvyz'.includes(key.charAt(0))
      })
      demand('JOB-2', left === undefined, () => `${name} has no job, but the row ${left}`)
      const length = rows.meta?.historyLength
      demand('JOB-2', length === 0, () => `${name} has no job, but a history of ${length} bytes`)
    }
  }

  #checkReferences(partition: Replica, { name, rows }: StoreChecker): void {
    const { logStartOffset } = partition.log
    if (this.#logStarts.get(partition) === logStartOffset) return
    this.#logStarts.set(partition, logStartOffset)
    for (const [key, offset] of rows.references) {
      demand('JOB-15', offset >= logStartOffset, () => {
        return `${name}: broker ${partition.brokerId} has deleted offset ${offset} of the row ${key}`
      })
    }
  }

  #mayStay(model: Model, job: Job): boolean {
    const { endings, retries } = this.mail
    const isFar = job.at > this.#cluster.node(1).wallMs + farMs
    switch (job.state) {
      case 'waiting': {
        const group = groupOf(job)
        return model.isOrderKey(group) && model.jobsOf(group).some(({ holdsKey }) => holdsKey)
      }
      case 'delayed':
        return isFar && !job.isBackingOff
      case 'suspended':
        return (
          isFar &&
          [...job.steps.values()].every(
            ({ end, child = '', fresh }) =>
              end ||
              !endings.has(child) ||
              (fresh && retries.get(child)?.at(-1) === endings.get(child)?.length),
          )
        )
      case 'blocked':
        if (job.debouncedAt !== undefined) return !isFinal(job.behind?.state ?? 'completed')
        // A retry waits again for a dependency that has failed.
        return [...job.dependencies].every(([id, { ending, isReopened }]) => {
          const last = endings.get(id)?.at(-1)
          const mayBeRetried = last?.state !== 'completed' && !last?.isDeleted
          const hasNoEnd = retries.get(id)?.at(-1) === endings.get(id)?.length
          return hasNoEnd ? !ending : ending || (isReopened && mayBeRetried)
        })
      default:
        return isFinal(job.state)
    }
  }

  #isRunning(partition: Replica): boolean {
    return this.#cluster.broker(partition.brokerId)?.partitions.all.includes(partition) === true
  }

  #found(replica: StoreReplica): void {
    const { partition } = replica
    if (this.#replicas.get(partition)?.replica === replica) return
    const store = this.stores.find(({ name }) => name === partitionName(partition))
    if (store !== undefined) this.#replicas.set(partition, { replica, store })
  }

  #changing({ partition, store }: StoreLeader): void {
    const key = `${partitionName(partition)} ${partition.leader?.leaderEpoch}`
    const versions = this.#versions.get(key) ?? []
    if (versions.length === 0) this.onElected?.(partition.brokerId)
    if (versions.at(-1)?.[1] === store.rules.lockMs) return
    this.#versions.set(key, [...versions, [partition.log.logEndOffset, store.rules.lockMs]])
  }

  #settingsAt({ name, model }: StoreChecker, { header, baseOffset }: ReadBatch) {
    const versions = this.#versions.get(`${name} ${header.partitionLeaderEpoch}`)
    const lockMs = versions?.findLast(([offset]) => offset <= baseOffset)?.[1]
    if (lockMs === model.settings.lockMs) return model.settings
    const all = this.#scenario.settings[model.place.topic] ?? []
    return this.#settingsOf(
      model.place,
      all.findIndex(each => each.lockMs === lockMs),
    )
  }

  #settingsOf(place: Model['place'], version: number) {
    const settings = this.#scenario.settings[place.topic]?.[version]
    if (settings === undefined) throw new Error(`${nameOf(place)} has settings that nobody gave it`)
    return partOf(settings, place)
  }
}

function partitionName({ topicName, partitionIndex }: Replica): string {
  return nameOf({ topic: topicName, partition: partitionIndex })
}

/** Returns undefined if the data is corrupt, which the broker finds out for itself. */
function readable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof StorageError) return undefined
    throw error
  }
}

function mustEqual({ name, rows }: StoreChecker, what: string, found: Map<string, string>): void {
  for (const key of [...rows.all.keys(), ...found.keys()]) {
    const [value, expected] = [found.get(key), rows.all.get(key)]
    demand('JOB-1', value === expected, () => {
      return `${name}: ${what} has ${key} = ${value?.slice(0, 200)}, not ${expected?.slice(0, 200)}`
    })
  }
}
