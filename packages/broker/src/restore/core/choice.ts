// Chooses the restore point among the histories of a backup.

import type { ManifestName } from '../../backup/core/names.ts'
import { newestPoint } from '../../backup/core/owners.ts'
import { timeText } from '../../backup/core/time-text.ts'

export type RestoreErrorCode =
  /** No cluster has used the prefix. */
  | 'empty'
  /** The backup has no restore point that fits. */
  | 'noPoint'
  /** Several copies of the cluster made restore points at the same time. */
  | 'ambiguous'
  /** The destination holds data. */
  | 'occupied'
  /** The brokers that were asked for cannot form a cluster. */
  | 'layout'
  /** A newer release has made the backup. */
  | 'newer'

export class RestoreError extends Error {
  override readonly name = 'RestoreError'
  readonly code: RestoreErrorCode

  constructor(code: RestoreErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

export interface ListedHistory {
  readonly id: string
  /** Oldest first. */
  readonly manifests: readonly ManifestName[]
}

export interface WantedPoint {
  /** The newest point that is not after this wall-clock time. Default: the newest of all. */
  readonly atMs?: number | undefined
  readonly history?: string | undefined
}

export interface ChosenPoint {
  readonly history: ListedHistory
  readonly name: ManifestName
}

/** `suffix` is a random 16-bit number. */
export function newHistoryId(wallMs: number, suffix: number): string {
  const time = new Date(wallMs).toISOString().replace(/[-:.]/g, '')
  return `${time}-${suffix.toString(16).padStart(4, '0')}`
}

/** When a restore began the history; -Infinity for the original one. */
export function historyStartMs(id: string): number {
  const pattern = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z-.*/
  if (!pattern.test(id)) return Number.NEGATIVE_INFINITY
  return Date.parse(id.replace(pattern, '$1-$2-$3T$4:$5:$6.$7Z'))
}

/** `location` is for messages. Throws RestoreError. */
export function choosePoint(
  location: string,
  all: readonly ListedHistory[],
  { atMs = Number.POSITIVE_INFINITY, history: id }: WantedPoint,
): ChosenPoint {
  const histories = all.filter(each => id === undefined || each.id === id)
  if (id !== undefined && histories.length === 0) {
    const known = all.map(each => each.id).join(', ') || 'none'
    throw new RestoreError('noPoint', `${location} has no history "${id}"; it has: ${known}`)
  }
  const [newest, ...others] = contenders(histories, atMs)
  if (newest === undefined) throw noPoint(location, histories, atMs)
  if (others.length === 0) return newest
  const problem = concurrency(location, [newest, ...others])
  throw new RestoreError('ambiguous', `${problem}: name one of these histories`)
}

/**
 * The newest point, and then that of every other history which its own has not replaced. A history
 * replaces those that began before it, and ended before its first point.
 */
export function contenders(
  histories: readonly ListedHistory[],
  atMs = Number.POSITIVE_INFINITY,
): ChosenPoint[] {
  const [newest, ...others] = histories
    .flatMap(history => {
      const name = newestPoint(history.manifests, atMs)
      return name === undefined ? [] : [{ history, name }]
    })
    .sort((a, b) => b.name.timeMs - a.name.timeMs)
  if (newest === undefined) return []
  const { id, manifests } = newest.history
  const first = manifests.find(({ isPoint }) => isPoint) ?? newest.name
  const isReplaced = ({ history, name }: ChosenPoint): boolean =>
    historyStartMs(history.id) < historyStartMs(id) && name.timeMs <= first.timeMs
  return [newest, ...others.filter(each => !isReplaced(each))]
}

/**
 * The history for a restore that nobody watches; undefined if none has a point. `own` is the one
 * whose lease the instance already uses. Throws RestoreError rather than drop a history's writes.
 */
export function currentHistory(
  location: string,
  all: readonly ListedHistory[],
  own: string | undefined,
): string | undefined {
  const points = contenders(all)
  const [id, ...others] = points.map(({ history }) => history.id)
  if (own !== undefined && id !== undefined) {
    if ([id, ...others].includes(own)) return own
    const problem = `the history "${id}" in ${location} has replaced "${own}"`
    throw new RestoreError('ambiguous', `${problem}: start this instance again`)
  }
  if (others.length === 0) return id
  throw new RestoreError(
    'ambiguous',
    `${concurrency(location, points)}: stop the copies that must not continue, and move their ` +
      'folders out of the backup',
  )
}

function concurrency(location: string, points: readonly ChosenPoint[]): string {
  const list = points.map(({ history, name }) => `${history.id} (${timeText(name.timeMs)})`)
  return `several copies of the cluster have written to ${location} at the same time, ${list.join(', ')}`
}

function noPoint(location: string, histories: readonly ListedHistory[], atMs: number): Error {
  const firsts = histories.flatMap(({ manifests }) => manifests.find(each => each.isPoint) ?? [])
  if (firsts.length === 0) {
    return new RestoreError('noPoint', `${location} has no restore point: no upload has finished`)
  }
  const oldest = timeText(Math.min(...firsts.map(each => each.timeMs)))
  const message = `${location} has no restore point at or before ${timeText(atMs)}`
  return new RestoreError('noPoint', `${message}; the oldest is of ${oldest}`)
}
