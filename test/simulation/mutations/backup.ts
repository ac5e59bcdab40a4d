// Bugs of backup and restore, which the backup simulation must find.

import { NamedObjects } from '../../../packages/broker/src/backup/core/expiry.ts'
import { NextCatalogue } from '../../../packages/broker/src/backup/core/next-catalogue.ts'
import { DamageMarker } from '../../../packages/broker/src/backup/damage-marker.ts'
import { HeldCommits } from '../../../packages/broker/src/backup/held-commits.ts'
import { ManifestWriter } from '../../../packages/broker/src/backup/manifest-writer.ts'
import { ObjectWriter } from '../../../packages/broker/src/backup/object-writer.ts'
import { PinnedLog } from '../../../packages/broker/src/backup/pinned-log.ts'
import { Lease } from '../../../packages/broker/src/lease/lease.ts'
import { SingleInstance } from '../../../packages/broker/src/lease/single-instance.ts'
import { BrokerDisk } from '../../../packages/broker/src/restore/broker-disk.ts'
import { LostRecords } from '../../../packages/broker/src/restore/lost-records.ts'
import { RestorePoint } from '../../../packages/broker/src/restore/restore-point.ts'
import { BrokerListeners } from '../../../packages/broker/src/server/broker-listeners.ts'
import { FileStore } from '../../../packages/node/src/objects/file-store.ts'
import { MountedStore } from '../backup/hand-over/mounted-store.ts'
import { simulateHandOvers } from '../backup/hand-over/simulation.ts'
import { scenarioOf, slowUploadScenarioOf } from '../backup/scenario.ts'
import { checkPoints, simulateBackup } from '../backup/simulation.ts'
import { stopAll } from '../backup/stop-all.ts'
import type { RunResult } from '../seeds.ts'
import { simulateTier } from '../tier/simulation.ts'
import { Violation } from '../violation.ts'
import { getter, type Mutation, method, together, type Undo } from './mutation.ts'

function violationOf(invariant: RegExp, { failure }: RunResult): Error | undefined {
  return failure instanceof Violation && invariant.test(failure.invariant) ? failure : undefined
}

function bug(invariant: RegExp, name: string, what: string, apply: () => Undo): Mutation {
  const run = name.startsWith('restore') ? simulateBackup : checkPoints
  const hunt = async (seed: number): Promise<Error | undefined> =>
    violationOf(invariant, await run(scenarioOf(seed)))
  return { name: `backup-${name}`, what, apply, hunt }
}

function handOverBug(invariant: RegExp, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> =>
    violationOf(invariant, await simulateHandOvers(seed))
  return { name: `backup-${name}`, what, apply, hunt }
}

/** Only every tenth seed has its backup in a folder. */
function folderBug(invariant: RegExp, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> =>
    violationOf(invariant, await simulateHandOvers(10 * seed))
  return { name: `backup-${name}`, what, apply, hunt }
}

/** Makes every entry of the lease seem to have been known for this long. */
function withAge(ageMs: number): Undo {
  return getter(Lease.prototype, 'observed', original => {
    return function () {
      const observed = original.call(this)
      return observed && { ...observed, ageMs }
    }
  })
}

export const backupMutations: readonly Mutation[] = [
  handOverBug(/LEASE-1/, 'lease-never-ends', 'an instance that thaws goes on serving', () =>
    getter(Lease.prototype, 'isValid', () => {
      return function () {
        return this.isHeld
      }
    }),
  ),
  handOverBug(/LEASE-1/, 'lease-taken-at-once', 'a successor does not wait for an answer', () =>
    withAge(Number.POSITIVE_INFINITY),
  ),
  handOverBug(/LEASE-2/, 'lease-never-taken', 'nothing takes the lease of a dead instance', () =>
    withAge(0),
  ),
  handOverBug(/LEASE-1/, 'serves-during-last-point', 'writes are taken until the release', () =>
    getter(SingleInstance.prototype, 'refusal', original => {
      return function () {
        return this.isValid ? undefined : original.call(this)
      }
    }),
  ),
  handOverBug(/LEASE-1/, 'successor-has-bulk-only', 'the last point is not downloaded', () =>
    method(RestorePoint.prototype, 'at', () => {
      return async function () {
        return this
      }
    }),
  ),
  handOverBug(/LEASE-3/, 'one-off-takes-over', 'every new process asks for the lease', () =>
    method(Lease.prototype, 'pursue', original => {
      return function (goal) {
        const asks = goal.kind === 'probe' && this.observed === undefined
        original.call(this, asks ? { kind: 'restore', term: 0, mayAsk: true } : goal)
      }
    }),
  ),
  handOverBug(
    /LEASE-4/,
    'yields-to-crash-loop',
    'a failed build gets the lease again at once',
    () => getter(SingleInstance.prototype, 'declinesForMs', () => () => 0),
  ),
  folderBug(
    /LEASE-1/,
    'trusts-cached-absence',
    'a name that NFS has cached as missing is missing',
    () =>
      method(FileStore.prototype, 'openFolders', original => {
        return function (_key, signal) {
          return original.call(this, '', signal)
        }
      }),
  ),
  folderBug(/LEASE-9/, 'creates-its-folder', 'an unmounted folder is taken for a new backup', () =>
    method(FileStore.prototype, 'openFolders', original => {
      return async function (key, signal) {
        if (this instanceof MountedStore) this.hasLocalFolder = true
        await original.call(this, key, signal)
      }
    }),
  ),
  {
    name: 'backup-acknowledges-after-last-point',
    what: 'brokers that all stop serve clients during their last point',
    hunt: seed =>
      stopAll(seed).then(
        () => undefined,
        (error: unknown) => (error instanceof Violation ? error : undefined),
      ),
    apply: () => method(BrokerListeners.prototype, 'closeClients', () => async () => {}),
  },
  bug(/BAK-1/, 'commits-during-cut', 'each broker is saved at a different moment', () =>
    method(HeldCommits.prototype, 'mayCommit', () => () => true),
  ),
  bug(/BAK-2|REP-16/, 'first-chunk-only', 'only the first chunk of a read is uploaded', () =>
    method(PinnedLog.prototype, 'read', original => {
      return async function (...args) {
        const batches = await original.apply(this, args)
        return { ...batches, chunks: batches.chunks.slice(0, 1) }
      }
    }),
  ),
  {
    name: 'backup-cleans-during-upload',
    what: 'compaction goes on between a cut and its upload',
    async hunt(seed) {
      const scenario = slowUploadScenarioOf(seed)
      return scenario && violationOf(/BAK-2|REP-16/, await checkPoints(scenario))
    },
    apply: () =>
      together(
        getter(PinnedLog.prototype, 'released', () => {
          return async function () {
            this.partition.hooks.pin = undefined
          }
        }),
        method(PinnedLog.prototype, 'check', original => {
          return function (offset) {
            const { log, hooks } = this.partition
            if (hooks.pin === this || log.logStartOffset > offset) original.call(this, offset)
          }
        }),
      ),
  },
  bug(/BAK-3/, 'names-unstored-object', 'a point names an object whose upload failed', () =>
    method(ObjectWriter.prototype, 'isStored', () => () => true),
  ),
  bug(/BAK-3/, 'collects-by-age', 'old objects are deleted although a point needs them', () =>
    method(NamedObjects.prototype, 'mayHave', () => () => false),
  ),
  bug(/BAK-[14]/, 'misses-a-change', 'a changed partition is taken for idle', () =>
    method(HeldCommits.prototype, 'changedSince', original => {
      return function (since) {
        return original.call(this, since)?.slice(1)
      }
    }),
  ),
  bug(/BAK-6/, 'ignores-damaged-object', 'a damaged data object is taken for an expired one', () =>
    method(DamageMarker.prototype, 'mark', () => async () => false),
  ),
  {
    name: 'backup-offloads-damaged-records',
    what: 'records leave the disks although their object is damaged, and nothing reports it',
    hunt: async seed => violationOf(/TIER-2/, await simulateTier(seed)),
    apply: () => method(DamageMarker.prototype, 'mark', () => async () => false),
  },
  bug(/BAK-6/, 'builds-on-damaged-manifest', 'a chain goes on after a damaged manifest', () =>
    method(ManifestWriter.prototype, 'endChainWith', () => () => false),
  ),
  bug(/BAK-1/, 'hides-unavailable-partition', 'an older log in a point gets no mark', () =>
    method(NextCatalogue.prototype, 'markStale', () => () => {}),
  ),
  bug(/BAK-7/, 'restore-repairs-nothing', 'an incomplete point is restored as it is', () =>
    method(LostRecords.prototype, 'repairs', () => () => []),
  ),
  bug(/REP/, 'restore-drops-last-batch', 'the last batch of each log is not restored', () =>
    method(BrokerDisk.prototype, 'append', original => {
      return function (part) {
        const isCut = part.isLast && part.batches.length > 1
        original.call(this, isCut ? { ...part, batches: part.batches.slice(0, -1) } : part)
      }
    }),
  ),
]
