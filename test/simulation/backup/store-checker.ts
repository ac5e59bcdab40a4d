// Goes through every change of the object store in a run, and checks each point when it appears.
//
// BAK-3 a point stays whole for its retention, and no object changes

import { type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import { isMarked } from '../../../packages/broker/src/backup/core/damage.ts'
import {
  compareRounds,
  type ManifestName,
  parseManifest,
} from '../../../packages/broker/src/backup/core/names.ts'
import { History } from '../../../packages/broker/src/backup/history.ts'
import { demand, Violation } from '../violation.ts'
import { checkLog, type Span, spanOf } from './point-checker.ts'
import type { Timeline } from './timeline.ts'

const { signal } = new AbortController()

export interface Change {
  readonly key: string
  /** Undefined after a delete. */
  readonly bytes: Uint8Array | undefined
  readonly event: number
  /** The right wall time. */
  readonly wallMs: number
}

export interface Point extends Span {
  readonly key: string
  readonly history: string
  readonly name: ManifestName
  /** The keys that a restore reads. */
  readonly needs: ReadonlySet<string>
  /** The number of changes after which the store had the point. */
  readonly changeCount: number
}

export function objectsAfter(changes: readonly Change[]): Map<string, Uint8Array> {
  const objects = new Map<string, Uint8Array>()
  for (const { key, bytes } of changes) {
    if (bytes === undefined) objects.delete(key)
    else objects.set(key, bytes)
  }
  return objects
}

/** `retentionMs` is 0 if clocks are wrong: then only the newest point must stay. */
export async function checkedPoints(
  changes: readonly Change[],
  timeline: Timeline,
  retentionMs: number,
  harmed: ReadonlySet<string>,
): Promise<Point[]> {
  const objects = new Map<string, Uint8Array>()
  const points: Point[] = []
  /** Points that arrived whole, but after a newer one. */
  const late = new Set<Point>()
  const logChecks = new Map<string, ReadonlySet<string>>()
  for (const [index, { key, bytes, event, wallMs }] of changes.entries()) {
    if (bytes === undefined) {
      objects.delete(key)
      const listed = [...points, ...late]
        .filter(point => objects.has(point.key) || point.key === key)
        .sort((a, b) => compareRounds(a.name, b.name))
      const oldestMs = retentionMs === 0 ? Infinity : wallMs - retentionMs
      mustBeUnneeded(key, listed, late, oldestMs, harmed)
      continue
    }
    objects.set(key, bytes)
    const [history = '', folder, text = ''] = key.split('/')
    const name = folder === 'points' ? parseManifest(text) : undefined
    if (name?.isPoint !== true) continue
    // The manifest of an attempt that was given up can arrive at any time.
    const isLate = points.some(
      each => each.history === history && compareRounds(each.name, name) > 0,
    )
    try {
      const found = await checked({ objects, history, name, timeline, logChecks })
      const to = Math.min(found.to, event)
      const point = { ...found, key, history, name, changeCount: index + 1, to }
      if (isLate) late.add(point)
      else points.push(point)
    } catch (error) {
      if (!(error instanceof ObjectStoreError)) throw error
      if (!isLate || name.timeMs > wallMs - retentionMs) {
        throw new Violation('BAK-3', `${key} is incomplete: ${error.message}`)
      }
    }
  }
  return points
}

/** Reads the newest point as the store has it, with all harms. */
export async function mustBeRestorable(
  objects: Check['objects'],
  { history, name, key }: Point,
  timeline: Timeline,
): Promise<void> {
  try {
    await checked({ objects, history, name, timeline, logChecks: new Map() })
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    throw new Violation('BAK-6', `${key} is reported as verified, but ${error.message}`)
  }
}

function mustBeUnneeded(
  key: string,
  listed: readonly Point[],
  late: ReadonlySet<Point>,
  oldestMs: number,
  harmed: ReadonlySet<string>,
): void {
  for (const [i, point] of listed.entries()) {
    // The cluster cannot know what a manifest needs that it cannot read.
    if (!point.needs.has(key) || harmed.has(point.key)) continue
    const next = listed.slice(i + 1).find(each => each.history === point.history)
    const isExpired = next !== undefined && next.name.timeMs <= oldestMs
    // A point is deleted before its data, unless it arrived after the collection had begun.
    const isInTurn = key === point.key || late.has(point)
    demand('BAK-3', isInTurn && isExpired, () => `${point.key} needs the deleted ${key}`)
  }
}

interface Check {
  readonly objects: ReadonlyMap<string, Uint8Array>
  readonly history: string
  readonly name: ManifestName
  readonly timeline: Timeline
  /** The keys of the logs that have been checked, by the text of their entry in the catalogue. */
  readonly logChecks: Map<string, ReadonlySet<string>>
}

async function checked({ objects, history, name, timeline, logChecks }: Check) {
  const needs = new Set<string>()
  const state = await reader(objects, history, needs).load(name, [], signal)
  const who = `the point of round ${name.round} in term ${name.term}`
  const span = spanOf(state, timeline, who)
  const hasMarks = [...state.catalogue.values()].some(isMarked)
  demand('BAK-7', hasMarks === (name.isIncomplete ?? false), () => `${who} has the wrong name`)
  for (const [id, stored] of state.catalogue) {
    const log = timeline.logs.get(id)
    if (log === undefined) throw new Violation('BAK-2', `${who} has the unknown log ${id}`)
    const text = JSON.stringify([history, id, stored])
    let keys = logChecks.get(text)
    if (keys === undefined || [...keys].some(key => !objects.has(key))) {
      const read = new Set<string>()
      await checkLog(reader(objects, history, read), stored, log, who)
      logChecks.set(text, read)
      keys = read
    }
    for (const key of keys) needs.add(key)
  }
  return { ...span, needs }
}

/** Adds the keys that it reads to `read`. */
function reader(objects: Check['objects'], history: string, read: Set<string>): History {
  const get: ObjectStore['get'] = async (key, range) => {
    const bytes = objects.get(key)
    if (bytes === undefined) throw new ObjectStoreError('missing', `${key} is missing`)
    read.add(key)
    return range ? bytes.subarray(range.position, range.position + range.length) : bytes
  }
  return new History({ location: 'the store', get } as ObjectStore, history)
}
