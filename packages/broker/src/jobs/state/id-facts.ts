// Facts about job ids that a store keeps for a while. Some are for the changes that reach it
// through several topics, and so in no fixed order.

import { assert } from '@klamm/base'
import type { PendingTick } from '../../cron/core/cron-ticks.ts'
import { quoted } from '../table/core/key-parts.ts'
import { never } from './job.ts'
import { facts, kinds } from './keys.ts'
import type { Store } from './store.ts'
import { clearTimer, setTimer } from './timers.ts'

export type KeptSignal = readonly [name: string, value: string, at: number, repeat?: string]

/** The value of each fact. */
interface Facts {
  /** The time of the latest cancellation, by the client's clock and by a broker's. */
  cancelled: readonly [clientMs: number, brokerMs: number]
  /** The number of the job that had the id before the latest one. */
  earlier: number
  /** The schedule topic drops jobs with the id. */
  window: true
  /** The key under which a retry from before the migration waits in the schedule topic. */
  retry: string
  /**
   * Under a key of the schedule topic: the delayed job that came with it, and its note there. The
   * number is 0 if the job had none yet.
   */
  scheduled: readonly [id: string, job: number, partition: number, offset: number, dueMs: number]
  /** A client is adding a job with the id to the partition `target`. */
  hold: readonly [target: number, token: string, usesIntents?: true]
  /** A job with the id may be added with this token. */
  intent: string
  /** The time of the latest cancellation by its client's clock, for jobs that are on their way. */
  keptCancel: number
  /** The signals for such jobs, each with that time. */
  keptSignals: readonly KeptSignal[]
  /**
   * A removal also applies to the job on its way with this time by its client's clock, and to those
   * that `Q.later` had before this time by the store's. -1 stands for none.
   */
  removed: readonly [addedAt: number, appendedBeforeMs: number]
  /** Under a scheduler's id: its last job from another partition, or from `Q.later`. */
  tick: number
  /** Under a scheduler's id: the first of a run of unstarted jobs, and their count. */
  backlog: readonly [first: number, count: number]
  /** Under a scheduler's id: the job that has asked to run later, and stands for its other runs. */
  putOff: number
  /** Under a scheduler's id: an operator has stopped it. Partition 0 and its own have it. */
  override: 'paused' | 'removed'
  /** Under a scheduler's id, in partition 0: it was sent to another partition. */
  placed: true
  /** Under a scheduler's id: its state when a deploy removed it, with its times as JSON. */
  undeclared: readonly [times: string, tick: PendingTick, writtenMs: number, job: number]
}

function keyOf(fact: keyof Facts, id: string): string {
  return kinds.fact + facts[fact] + quoted(id)
}

export function readFact<N extends keyof Facts>(
  { meta, rows, nowMs }: Store,
  fact: N,
  id: string,
): Facts[N] | undefined {
  const row = meta.hasNotes ? rows.read<[number, Facts[N]]>(keyOf(fact, id)) : undefined
  return row !== undefined && row[0] > nowMs ? row[1] : undefined
}

export function endOfFact({ rows }: Store, fact: keyof Facts, id: string): number | undefined {
  return rows.read<[number]>(keyOf(fact, id))?.[0]
}

export function writeFact<N extends keyof Facts>(
  store: Store,
  fact: N,
  id: string,
  value: Facts[N],
  untilMs: number,
): void {
  deleteFact(store, fact, id)
  if (untilMs <= store.nowMs) return
  const [key, endMs] = [keyOf(fact, id), Math.min(untilMs, never)]
  store.meta.hasNotes = true
  store.rows.write(key, [endMs, value])
  countFact(store, key, 1)
  setTimer(store, endMs, key)
}

export function deleteFact(store: Store, fact: keyof Facts, id: string): void {
  if (!store.meta.hasNotes) return
  const key = keyOf(fact, id)
  const [untilMs] = store.rows.read<[number]>(key) ?? []
  if (untilMs === undefined) return
  clearTimer(store, untilMs, key)
  countFact(store, key, -1)
  store.rows.delete(key)
}

/** Handles the timer of a fact. Each change of a fact clears its timer, so this one has expired. */
export function expireFact(store: Store, key: string): void {
  assert(key[0] === kinds.fact, 'the key must be that of a fact')
  countFact(store, key, -1)
  store.rows.delete(key)
}

/** Adds a stored row to `Meta.keptLength`, or takes it out. */
export function countFact({ meta, rows }: Store, key: string, step: 1 | -1): void {
  const row = key[1] === facts.keptSignals ? rows.get(key) : undefined
  if (row !== undefined) meta.keptLength = (meta.keptLength ?? 0) + step * (key.length + row.length)
}
