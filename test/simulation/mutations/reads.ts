// Bugs in reading records that are no longer in memory.

import { concatBytes } from '@klamm/base'
import { ReadPlan } from '../../../packages/broker/src/fetch/core/read-plan.ts'
import { ReadPass } from '../../../packages/broker/src/fetch/read-pass.ts'
import { BatchLoader } from '../../../packages/broker/src/storage/segments/batch-loader.ts'
import { LoadQueue } from '../../../packages/broker/src/storage/segments/load-queue.ts'
import { TurnAllowance } from '../../../packages/broker/src/storage/segments/read-allowance.ts'
import { StoredLog } from '../../../packages/broker/src/storage/segments/stored-log.ts'
import { drainBacklogs } from '../reads/backlogs.ts'
import { readChangingLogs } from '../reads/changing-logs.ts'
import { replayAll } from '../reads/replays.ts'
import { readSmallPartitions } from '../reads/small-partitions.ts'
import { getter, type Mutation, method, together, violationOf } from './mutation.ts'

const huntIn = (run: (seed: number) => Promise<unknown>) => (seed: number) =>
  run(seed).then(() => undefined, violationOf)

/** The first partition seems to use up what may be loaded ahead. */
const withoutLookAhead = () => method(BatchLoader.prototype, 'loadAhead', () => () => 2 ** 31)

export const readMutations: readonly Mutation[] = [
  {
    name: 'sto-reads-on-the-loop',
    what: 'old batches are read on the event loop',
    hunt: huntIn(replayAll),
    apply: () => getter(LoadQueue.prototype, 'isOn', () => () => false),
  },
  {
    name: 'sto-lookups-without-limit',
    what: 'a turn of the event loop goes on however often it has waited for the disk',
    hunt: huntIn(replayAll),
    apply: () => method(TurnAllowance.prototype, 'mayRead', () => () => true),
  },
  {
    name: 'sto-move-misses-change',
    what: 'moved batches replace those that compaction has written while they were loaded',
    hunt: huntIn(readChangingLogs),
    apply: () =>
      method(StoredLog.prototype, 'move', () => {
        return async function (batches) {
          const [from, to] = [batches[0]?.baseOffset ?? 0, (batches.at(-1)?.lastOffset ?? 0) + 1]
          if (from < this.logStartOffset) return false
          const stored = batches.map(header => {
            const { chunks } = this.read(header.baseOffset, 0, header.lastOffset + 1, true)
            return { header, bytes: concatBytes(chunks) }
          })
          await this.loader.load(from, 1e6, to)
          const present = [...this.batches(from, to)]
          const offsets = new Set(present.map(({ baseOffset }) => baseOffset))
          const kept = stored.filter(({ header }) => offsets.has(header.baseOffset))
          return kept.length > 0 && (await this.replace(present, kept))
        }
      }),
  },
  {
    name: 'sto-loads-one-partition',
    what: 'a miss loads only its own partition, so a follower fetches once for each',
    hunt: huntIn(readSmallPartitions),
    apply: withoutLookAhead,
  },
  {
    name: 'sto-pass-never-pauses',
    what: 'a consumer’s fetch visits all its partitions again after each load',
    hunt: huntIn(readSmallPartitions),
    apply: () =>
      together(
        withoutLookAhead(),
        method(ReadPass.prototype, 'advance', original => {
          return function () {
            return original.call(this, false)
          }
        }),
      ),
  },
  {
    name: 'sto-backlog-waits',
    what: 'a fetch waits for minBytes although a limit has stopped its read',
    hunt: huntIn(drainBacklogs),
    apply: () =>
      method(ReadPlan.prototype, 'read', original => {
        return function (sizeInBytes) {
          original.call(this, sizeInBytes)
        }
      }),
  },
]
