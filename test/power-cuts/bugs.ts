// Deliberate storage bugs that only a power cut reveals. They are injected into the writer process.

import { present } from '@klamm/base'
import { ReplicaLog } from '../../packages/broker/src/log/replica-log.ts'
import { DataDirectory } from '../../packages/broker/src/storage/engine/data-directory.ts'
import { DiskThreads } from '../../packages/broker/src/storage/engine/disk-threads.ts'
import { JournaledEnvironment } from '../../packages/broker/src/storage/engine/journaled-environment.ts'
import { LmdbEnvironment } from '../../packages/broker/src/storage/engine/lmdb-environment.ts'
import { IndexPages } from '../../packages/broker/src/storage/segments/index-pages.ts'
import { SegmentFlusher } from '../../packages/broker/src/storage/segments/segment-flusher.ts'
import { Segments } from '../../packages/broker/src/storage/segments/segments.ts'
import { settled } from '../../packages/broker/src/testing/turns.ts'
import type { Mutation } from '../simulation/mutations/mutation.ts'
import { method, together } from '../simulation/mutations/patching.ts'
import type { DiskEvent } from './recording.ts'

export interface Bug extends Mutation {
  /** The durability under which the bug appears. Defaults to 'fsync'. */
  readonly durability?: 'os'
  /** The bug appears only if the power is cut shortly after an event of this kind. */
  readonly cutAfter?: DiskEvent['kind']
  readonly needsErasure?: true
}

export const bugs: readonly Bug[] = [
  {
    name: 'sto-drops-before-durable',
    what: 'a segment without live data is removed before its replacement is durable',
    cutAfter: 'remove',
    apply: () => {
      let checkpointed = 0
      let dropped = Promise.withResolvers<void>()
      dropped.resolve()
      return together(
        method(Segments.prototype, 'dropReleased', original => {
          return function (beforeId, durableChange) {
            checkpointed = beforeId
            original.call(this, beforeId, durableChange)
          }
        }),
        method(Segments.prototype, 'release', original => {
          return function (...released) {
            original.apply(this, released)
            this.dropReleased(checkpointed, Number.POSITIVE_INFINITY)
          }
        }),
        // Make commits wait for the segment's removal. Otherwise the two would race.
        method(JournaledEnvironment.prototype, 'close', original => {
          return function () {
            dropped = Promise.withResolvers()
            return original.call(this)
          }
        }),
        method(DataDirectory.prototype, 'drop', original => {
          return async function (...what) {
            await original.apply(this, what)
            dropped.resolve()
          }
        }),
        method(JournaledEnvironment.prototype, 'commit', original => {
          return async function (puts) {
            await settled()
            await dropped.promise
            await original.call(this, puts)
          }
        }),
      )
    },
  },
  {
    name: 'sto-journal-not-flushed',
    what: 'a commit is acknowledged when its journal record is only in the page cache',
    apply: () =>
      method(DiskThreads.prototype, 'writeAt', original => {
        return function (descriptor, position, bytes) {
          return original.call(this, descriptor, position, bytes, false)
        }
      }),
  },
  {
    name: 'sto-journal-name-not-flushed',
    what: 'a journal is used before its directory entry is durable',
    apply: () =>
      method(DiskThreads.prototype, 'change', original => {
        return function (...steps) {
          return original.apply(this, steps[0]?.[0] === 'fill' ? steps.slice(0, -1) : steps)
        }
      }),
  },
  {
    name: 'cmp-done-before-durable',
    what: 'a log is marked as compacted when compaction starts',
    apply: () =>
      method(ReplicaLog.prototype, 'neededHeaders', original => {
        return function () {
          this.compactedTo(this.durableEndOffset)
          return original.call(this)
        }
      }),
  },
  {
    name: 'sto-checkpoint-misses-cuts',
    what: 'an index checkpoint does not record that rows were truncated from a saved page',
    apply: () =>
      method(IndexPages.prototype, 'changed', original => {
        return function (chunk, index) {
          if (chunk.page === undefined) original.call(this, chunk, index)
        }
      }),
  },
  {
    name: 'sto-drops-before-flushed',
    what: 'a segment is removed when the commits that replace it are only in the page cache',
    durability: 'os',
    apply: () =>
      together(
        method(Segments.prototype, 'hasReleased', () => {
          return function (beforeId, durableChange) {
            this.dropReleased(beforeId, durableChange)
            return false
          }
        }),
        // Disable flushes. Otherwise the segment's removal would race with the next flush.
        method(LmdbEnvironment.prototype, 'sync', () => () => new Promise(() => {})),
        method(JournaledEnvironment.prototype, 'retireJournal', () => () => {}),
        method(SegmentFlusher.prototype, 'flush', () => async () => {}),
      ),
  },
  {
    name: 'sto-erasure-keeps-segments',
    what: 'an erasure ends although the old segments are still on the disk',
    needsErasure: true,
    apply: () =>
      method(DiskThreads.prototype, 'remove', original => {
        return function (path) {
          const kept = path.replace('.dropped-seg', '.kept-seg')
          return kept === path ? original.call(this, path) : this.change(['rename', path, kept])
        }
      }),
  },
]

export function bugNamed(name: string): Bug {
  return present(
    bugs.find(each => each.name === name),
    `the bug '${name}' must be defined in bugs.ts`,
  )
}
