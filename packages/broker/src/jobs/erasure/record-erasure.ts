// The last step of an erasure: the controller records it, and makes a restore point.

import { type Clock, Deadline, TimeoutError } from '@klamm/base/env'
import { erasureStepMs, type PurgeRequest, type RecordedPurge } from '@klamm/protocol/job-erasure'
import { erasureRecords } from '../../metadata/image/erasures.ts'
import type { MetadataImage, MetadataRecord } from '../../metadata/index.ts'

interface PointStatus {
  readonly problem: string | undefined
  readonly incomplete?: string | undefined
}

export interface RecordingServices {
  readonly clock: Clock
  readonly isController: () => boolean
  /** Rejects with KafkaError. */
  readonly commit: (decide: (image: MetadataImage) => MetadataRecord[]) => Promise<void>
  readonly backups: { now(signal: AbortSignal): Promise<PointStatus> } | undefined
}

/** Resolves with null on any broker but the active controller. */
export async function recordErasure(
  { clock, isController, commit, backups }: RecordingServices,
  { ends, token }: PurgeRequest,
  signal: AbortSignal,
): Promise<RecordedPurge | null> {
  if (!isController()) return null
  const topics = ends.filter(([, offsets]) => offsets.some(end => end > 0)).map(([name]) => name)
  await commit(image => erasureRecords(image, topics, token))
  if (backups === undefined) return {}
  using deadline = new Deadline(clock, erasureStepMs, 'a restore point', signal)
  try {
    const { problem, incomplete } = await backups.now(deadline.signal)
    return { backup: (problem ?? incomplete) === undefined ? 'current' : 'behind' }
  } catch (error) {
    if (error instanceof TimeoutError) return { backup: 'behind' }
    throw error
  }
}
