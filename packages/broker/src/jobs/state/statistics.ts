// Counts the jobs of each name, and their waiting and running times (invariant JOB-22,
// docs/internals/design/job-store.md#statistics). A commit rewrites one row for each name that it
// has counted: that of the open minute. The first job of a later minute adds those rows to the
// intervals of each span, and deletes what has expired. So nothing runs for an idle store.

import {
  addCells,
  addToCell,
  bucketOf,
  cellsOf,
  durationCells,
  eventCells,
  type Figures,
  intervalStart,
  maxStatisticsNames,
  otherNames,
  type StatisticsSpan,
  type StoreStatistics,
  spanStart,
  statisticsSpans,
} from '@klamm/protocol/job-statistics'
import { failureJobName, jobLimits } from '@klamm/protocol/jobs'
import { FieldReader } from '../table/core/fields.ts'
import { digits, numberAt } from '../table/core/key-parts.ts'
import type { Rows } from '../table/core/rows.ts'
import type { Job } from './job.ts'
import { kinds } from './keys.ts'
import { countTotal } from './meta.ts'
import type { Store } from './store.ts'

/** It is stored as JSON, so the names of the fields are a stored format. */
export interface StatisticsHead {
  /** See `StoreStatistics`. */
  readonly since: number
  readonly lostAt?: number | undefined
  /** The start of the open minute. */
  minuteMs: number
  /** The end of the last minute in which a job was claimed; 0 without one. */
  claimedMs: number
  /** By the slot that keys have in place of the name. The first is for `otherNames`. */
  readonly names: (Name | null)[]
}

interface Name {
  readonly name: string
  /** The start of its last closed minute. The slot is free once that and `longest` have expired. */
  usedMs: number
  /**
   * Its longest successful runs of over a minute, in the week with this number and in the one
   * before. A single maximum would expire while shorter runs go on.
   */
  longest?: readonly [week: number, ms: number, earlierMs: number] | undefined
}

interface Series {
  readonly entry: Name
  readonly key: string
  readonly minute: Figures
  counted: Figures | undefined
  isChanged: boolean
}

/** The leader's copy of the head and the open minute. */
interface Open {
  readonly head: StatisticsHead
  readonly byName: Map<string, Series>
  readonly changed: Series[]
}

export interface Statistics {
  /** Undefined while the store is idle. */
  open: Open | undefined
  /** For the metrics: by name, since this broker became the leader. */
  readonly counted: Map<string, Figures>
}

const minuteMs = statisticsSpans.hour.intervalMs
const weekMs = 7 * 24 * 60 * minuteMs
/** A clock that has gone back by less goes on counting in the open minute. */
const maxStepBackMs = 10 * minuteMs

const headKey = kinds.statistics
const openPrefix = `${kinds.statistics}o`
const spanPrefixes = {
  hour: `${kinds.statistics}h`,
  day: `${kinds.statistics}d`,
  week: `${kinds.statistics}w`,
}
const spans = Object.keys(spanPrefixes) as StatisticsSpan[]

/** Call before the job leaves its state. The end of an attempt also counts its running time. */
export function countEvent(store: Store, job: Job, event: keyof typeof eventCells): void {
  // A death must not look like a further job that has succeeded.
  if (job.name === failureJobName && (event === 'added' || event === 'completed')) return
  countTotal(store, event)
  count(store, job.name, eventCells[event])
  if (event === 'completed' || event === 'failed') countRun(store, job, event === 'completed')
}

/** A step has failed, and is tried again within the job's attempt, whose time keeps running. */
export function countStepFailure(store: Store, job: Job): void {
  countTotal(store, 'failed')
  count(store, job.name, eventCells.failed)
}

/** Call before a waiting job becomes active. */
export function countClaim(store: Store, { name, at, extras }: Job): void {
  count(store, name, durationCells.waiting, store.nowMs - (extras?.dueAt ?? at))
  const head = store.statistics.open?.head
  if (head === undefined || head.claimedMs > head.minuteMs) return
  head.claimedMs = head.minuteMs + minuteMs
  store.rows.write(headKey, head)
}

export function countRun(store: Store, job: Job, isSuccess: boolean): void {
  if (job.state !== 'active') return
  const { nowMs, rows, statistics } = store
  const ms = nowMs - job.startedAt
  const entry = count(store, job.name, durationCells.running, ms)
  if (!isSuccess || ms <= minuteMs || entry === undefined) return
  const [week, longestMs, earlierMs] = longestAt(entry, nowMs)
  if (ms <= longestMs) return
  entry.longest = [week, ms, earlierMs]
  rows.write(headKey, statistics.open?.head)
}

/** Starts the statistics of a store that has had its jobs since before they were kept. */
export function startStatistics({ rows, meta, kind, statistics, nowMs }: Store): void {
  if (statistics.open !== undefined) return
  const { waiting, active, delayed } = meta.counts
  const hasJobs = waiting + active > 0 || (kind.hasOwnWorkers && delayed > 0)
  if (hasJobs && rows.get(headKey) === undefined) rows.write(headKey, firstHead(nowMs))
}

/** Call before each commit. */
export function saveStatistics({ rows, statistics: { open } }: Store): void {
  if (open === undefined) return
  for (let series = open.changed.pop(); series !== undefined; series = open.changed.pop()) {
    rows.setFields(series.key, cellsOf(series.minute), [])
    series.isChanged = false
  }
}

/** Frees the memory that an idle store does not need. Call it between commits. */
export function closeStatistics({ statistics }: Store): void {
  statistics.open = undefined
}

/** Deletes all figures, and records that they are unknown up to now. */
export function restartStatistics(store: Store): void {
  store.rows.deleteAll(kinds.statistics)
  store.rows.write(headKey, { ...firstHead(store.nowMs), lostAt: store.nowMs })
  store.statistics.counted.clear()
  closeStatistics(store)
}

export function readStatisticsHead({ rows }: Store): StatisticsHead | undefined {
  return rows.read<StatisticsHead>(headKey)
}

/** See `Name.longest`; 0 without one. */
export function longestRunMs({ names }: StatisticsHead, name: string, nowMs: number): number {
  const entry = names.find(each => each?.name === name) ?? names[0]
  return entry ? longestOf(entry, nowMs) : 0
}

export function readStatistics(store: Store, span: StatisticsSpan): StoreStatistics {
  const { rows, nowMs } = store
  const head = readStatisticsHead(store)
  if (head === undefined || isAhead(head, nowMs)) {
    return { lastMs: intervalStart(nowMs, span), lostAt: head && nowMs, names: [] }
  }
  const lastMs = intervalStart(Math.max(nowMs, head.minuteMs), span)
  const firstMs = spanStart(lastMs, span)
  const bySlot = head.names.map((): [number, number[]][] => [])
  const prefix = spanPrefixes[span]
  for (const [key, value] of rows.under(prefix, undefined, prefix + digits(firstMs))) {
    bySlot[slotIn(key)]?.push([numberAt(key, prefix.length), cellsIn(value)])
  }
  for (const [key, value] of head.minuteMs < firstMs ? [] : rows.under(openPrefix)) {
    bySlot[slotIn(key)]?.push([intervalStart(head.minuteMs, span), cellsIn(value)])
  }
  const names = head.names.flatMap((entry, slot) =>
    entry === null ? [] : { name: entry.name, intervals: bySlot[slot] ?? [] },
  )
  return { lastMs, since: head.since, lostAt: head.lostAt, names }
}

/** Adds 1 to a cell, or with `ms` a duration. Returns the name under which it has counted. */
function count(store: Store, name: string, cell: number, ms?: number): Name {
  const open = openAt(store)
  const series = open.byName.get(name) ?? admit(store, open, name)
  series.counted ??= countedOf(store, series.entry.name)
  const { minute, counted } = series
  const value = ms === undefined ? 1 : Math.max(0, ms)
  addToCell(minute, cell, value)
  addToCell(counted, cell, value)
  if (ms !== undefined) {
    const bucket = cell + 1 + bucketOf(value)
    addToCell(minute, bucket, 1)
    addToCell(counted, bucket, 1)
  }
  if (!series.isChanged) open.changed.push(series)
  series.isChanged = true
  return series.entry
}

function countedOf({ statistics: { counted } }: Store, name: string): Figures {
  const figures: Figures = counted.get(name) ?? new Map()
  counted.set(name, figures)
  return figures
}

function openAt(store: Store): Open {
  const { statistics, nowMs } = store
  statistics.open ??= load(store)
  const { open } = statistics
  if (isAhead(open.head, nowMs)) {
    restartStatistics(store)
    return openAt(store)
  }
  if (nowMs >= open.head.minuteMs + minuteMs) closeMinute(store, open)
  return open
}

/** Whether a clock that was ahead has put jobs into the future, and expired the past. */
function isAhead(head: StatisticsHead, nowMs: number): boolean {
  return head.minuteMs > nowMs + maxStepBackMs
}

function firstHead(nowMs: number): StatisticsHead {
  const names = [{ name: otherNames, usedMs: 0 }]
  return { since: nowMs, minuteMs: intervalStart(nowMs, 'hour'), claimedMs: 0, names }
}

function load(store: Store): Open {
  const { rows, nowMs } = store
  const stored = readStatisticsHead(store)
  const head = stored ?? firstHead(nowMs)
  if (stored === undefined) rows.write(headKey, head)
  const open: Open = { head, byName: new Map(), changed: [] }
  for (const [slot, entry] of head.names.entries()) if (entry) addSeries(rows, open, entry, slot)
  return open
}

function addSeries(rows: Rows, { byName }: Open, entry: Name, slot: number): Series {
  const key = openPrefix + String.fromCharCode(48 + slot)
  const series = { entry, key, minute: figuresAt(rows, key), counted: undefined, isChanged: false }
  byName.set(entry.name, series)
  return series
}

/** Gives a new name a slot, if one is free. */
function admit({ rows }: Store, open: Open, name: string): Series {
  const { head, byName } = open
  // The record of a Kafka producer may have a longer name than a client could give.
  const isOther = byName.size > maxStatisticsNames || name.length > jobLimits.labelLength
  if (isOther) return byName.get(otherNames) as Series
  const slot = head.names.includes(null) ? head.names.indexOf(null) : head.names.length
  const entry = { name, usedMs: head.minuteMs }
  head.names[slot] = entry
  rows.write(headKey, head)
  return addSeries(rows, open, entry, slot)
}

function closeMinute(store: Store, { head, byName }: Open): void {
  const { rows, nowMs, statistics } = store
  saveStatistics(store)
  for (const { entry, key, minute } of byName.values()) {
    if (minute.size === 0) continue
    for (const span of spans) {
      const interval = spanPrefixes[span] + digits(intervalStart(head.minuteMs, span)) + key.at(-1)
      rows.setFields(interval, cellsOf(addCells(figuresAt(rows, interval), cellsOf(minute))), [])
    }
    rows.delete(key)
    minute.clear()
    entry.usedMs = head.minuteMs
  }
  for (const span of spans) {
    const prefix = spanPrefixes[span]
    const expired: string[] = []
    rows.tree.scan(prefix, prefix + digits(spanStart(nowMs, span)), key => expired.push(key) > 0)
    for (const key of expired) rows.delete(key)
  }
  for (const [slot, entry] of head.names.entries()) {
    if (slot === 0 || entry === null || entry.usedMs >= spanStart(nowMs, 'week')) continue
    if (longestOf(entry, nowMs) > 0) continue
    head.names[slot] = null
    byName.delete(entry.name)
    statistics.counted.delete(entry.name)
  }
  head.minuteMs = intervalStart(nowMs, 'hour')
  rows.write(headKey, head)
}

function longestOf(entry: Name, nowMs: number): number {
  const [, ms, earlierMs] = longestAt(entry, nowMs)
  return Math.max(ms, earlierMs)
}

/** `Name.longest`, moved on to the current week. */
function longestAt({ longest = [0, 0, 0] }: Name, nowMs: number): NonNullable<Name['longest']> {
  const [week, ms] = longest
  const current = Math.floor(nowMs / weekMs)
  return current <= week ? longest : [current, 0, current === week + 1 ? ms : 0]
}

function slotIn(key: string): number {
  return key.charCodeAt(key.length - 1) - 48
}

function figuresAt(rows: Rows, key: string): Figures {
  return addCells(new Map(), cellsIn(rows.get(key) ?? ''))
}

function cellsIn(value: string): number[] {
  const cells: number[] = []
  for (const row = new FieldReader(value); row.hasMore;) cells.push(row.integer())
  return cells
}
