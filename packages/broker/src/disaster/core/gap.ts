// What a survivor cannot know: the writes that the others accepted without it (REC-8).

import type { Catalogue } from '../../backup/core/catalogue.ts'
import { timeText } from '../../backup/core/time-text.ts'
import type { LogPosition, MetadataImage } from '../../metadata/index.ts'
import { replicaIdOf } from '../../partition/replica-id.ts'

/** The newest restore point against the surviving disk. `none`: there is no backup, or no point. */
export type BackupComparison =
  | { readonly state: 'newer' | 'notNewer'; readonly pointMs: number }
  | { readonly state: 'none' | 'unknown'; readonly pointMs?: undefined }

export interface Gap {
  /** Whether the cluster could have gone on without the survivor. */
  readonly mayLackWrites: boolean
  /** The wall time of its last contact with a quorum. Undefined if it was not recorded. */
  readonly lastContactMs: number | undefined
  readonly backup: BackupComparison
}

export interface ComparedPoint {
  readonly name: { readonly timeMs: number }
  readonly image: { readonly position: LogPosition }
  readonly catalogue: Catalogue
}

export interface ComparedDisk {
  readonly image: MetadataImage
  /** 0 for a log that is missing or corrupt. */
  readonly endOffsetOf: (logId: string) => number
}

/** A point is newer if it has later metadata, or later records of a topic. No clock is compared. */
export function comparedPoint(
  point: ComparedPoint,
  { image, endOffsetOf }: ComparedDisk,
): BackupComparison {
  const [theirs, own] = [point.image.position, image.position]
  const isNewer =
    (theirs.epoch - own.epoch || theirs.offset - own.offset) > 0 ||
    [...point.catalogue].some(
      ([id, { startOffset, endOffset }]) =>
        image.topics.byId(replicaIdOf(id).topicId) !== undefined &&
        endOffset > Math.max(startOffset, endOffsetOf(id)),
    )
  return { state: isNewer ? 'newer' : 'notNewer', pointMs: point.name.timeMs }
}

export function gapOf(
  brokerId: number,
  voterIds: readonly number[],
  known: Omit<Gap, 'mayLackWrites'>,
): Gap {
  const areOthersMajority = 2 * voterIds.filter(id => id !== brokerId).length > voterIds.length
  return { ...known, mayLackWrites: areOthersMajority || known.backup.state === 'newer' }
}

/** Undefined if there is no gap. */
export function gapText(
  brokerId: number,
  { mayLackWrites, lastContactMs, backup }: Gap,
): string | undefined {
  if (!mayLackWrites) return undefined
  const contact =
    lastContactMs === undefined
      ? 'before it stopped, at a time that was not recorded'
      : `at ${timeText(lastContactMs)}`
  return (
    `The last contact of broker ${brokerId} with the quorum was ${contact}. ` +
    'It is unknown what the others accepted after that: any such job, record, topic or config ' +
    `is lost. ${backupText(backup)}`
  )
}

function backupText(backup: BackupComparison): string {
  switch (backup.state) {
    case 'newer':
      return `The backup is NEWER than this disk: "klamm restore URL --at ${timeText(backup.pointMs)}" has changes that the disk lacks.`
    case 'notNewer':
      return `The backup's point of ${timeText(backup.pointMs)} is not newer than this disk.`
    case 'none':
      return 'There is no backup to compare with.'
    case 'unknown':
      return 'No backup could be read, so it is unknown whether one is newer.'
  }
}
