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
  const [newest, ...others] = histories
    .flatMap(history => {
      const name = newestPoint(history.manifests, atMs)
      return name === undefined ? [] : [{ history, name }]
    })
    .sort((a, b) => b.name.timeMs - a.name.timeMs)
  if (newest === undefined) throw noPoint(location, histories, atMs)
  const concurrent = others.filter(({ name }) => name.timeMs > historyStartMs(newest.history.id))
  if (concurrent.length === 0) return newest
  const list = [newest, ...concurrent].map(
    ({ history, name }) => `${history.id} (${timeText(name.timeMs)})`,
  )
  throw new RestoreError(
    'ambiguous',
    `several copies of the cluster have written to ${location} at the same time, so name one ` +
      `of these histories: ${list.join(', ')}`,
  )
}

/**
 * The history for a restore that nobody watches; undefined if none has a point. The store does not
 * tell a drill from a recovery, so several are a RestoreError.
 */
export function onlyHistory(location: string, all: readonly ListedHistory[]): string | undefined {
  const found = all.flatMap(({ id, manifests }) => {
    const name = newestPoint(manifests)
    return name === undefined ? [] : [{ id, time: timeText(name.timeMs) }]
  })
  if (found.length <= 1) return found[0]?.id
  const list = found.map(({ id, time }) => `${id} (${time})`).join(', ')
  throw new RestoreError(
    'ambiguous',
    `${location} has several histories: ${list}. Set backup.history (--backup-history for ` +
      '"klamm up") to the one to continue, or delete the folders of copies that have ended',
  )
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
