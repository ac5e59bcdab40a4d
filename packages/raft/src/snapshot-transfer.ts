// Sends a snapshot to a follower in chunks, with one chunk in flight and a retry if it is lost.

import { assert } from '@klamm/base'
import type { RaftCore } from './core.ts'
import type { SnapshotChunkResponse } from './message.ts'
import type { Progress } from './progress.ts'

/**
 * Starts sending a snapshot to a follower that needs entries which compaction has removed. Does
 * nothing unless the follower has responded within the election timeout, to avoid sending megabytes
 * to a node that is down.
 */
export function startSnapshot(core: RaftCore, progress: Progress): void {
  if (!progress.isActive(core.nowMs, core.config.electionTimeoutMs)) return
  progress.becomeSnapshot(core.log.snapshot, core.nowMs)
  sendChunk(core, progress)
}

export function continueSnapshot(
  core: RaftCore,
  progress: Progress,
  response: SnapshotChunkResponse,
): void {
  const { transfer } = progress
  if (transfer === undefined || transfer.snapshot.index !== response.snapshotIndex) return
  // `response.offset` is the position in the snapshot that the follower needs next. If that chunk
  // is already in flight, ignore the response as a duplicate. The offset may also go backwards,
  // because a follower that restarts loses the chunks that it had received.
  if (response.offset === transfer.offset) return
  if (response.offset > transfer.snapshot.data.length) return
  transfer.offset = response.offset
  sendChunk(core, progress)
}

/** Resends the in-flight chunk if it is still unacknowledged after an election timeout. */
export function retrySnapshot(core: RaftCore, progress: Progress): void {
  const { config, nowMs } = core
  const { transfer } = progress
  if (transfer === undefined || !progress.isActive(nowMs, config.electionTimeoutMs)) return
  if (nowMs - transfer.sentAtMs >= config.electionTimeoutMs) sendChunk(core, progress)
}

function sendChunk(core: RaftCore, progress: Progress): void {
  const { transfer } = progress
  assert(transfer !== undefined, 'cannot send a chunk: no snapshot transfer is in progress')
  const { index, term, configuration, data } = transfer.snapshot
  const end = Math.min(data.length, transfer.offset + core.config.snapshotChunkBytes)
  transfer.sentAtMs = core.nowMs
  core.send(progress.id, {
    kind: 'snapshotChunk',
    term: core.term,
    snapshotIndex: index,
    snapshotTerm: term,
    configuration,
    totalBytes: data.length,
    offset: transfer.offset,
    data: data.subarray(transfer.offset, end),
  })
}
