// Bugs by which a copied disk harms its original, or a moved one is taken for a copy.

import { DiskMark } from '../../../packages/broker/src/backup/disk-mark.ts'
import { NumberedObjects } from '../../../packages/broker/src/backup/numbered-objects.ts'
import { WriterClaim } from '../../../packages/broker/src/backup/writer-claim.ts'
import { LiveRecovery } from '../../../packages/broker/src/disaster/live-recovery.ts'
import { ClusterLease } from '../../../packages/broker/src/lease/cluster-lease.ts'
import { ClusterRestore } from '../../../packages/broker/src/lease/cluster-restore.ts'
import { Lease } from '../../../packages/broker/src/lease/lease.ts'
import { MountCheck } from '../../../packages/broker/src/lease/mount-check.ts'
import { Quorum } from '../../../packages/broker/src/quorum/quorum.ts'
import { RestorePoint } from '../../../packages/broker/src/restore/restore-point.ts'
import { AddressBook } from '../../../packages/node/src/peers/address-book.ts'
import { OriginalWatch } from '../../../packages/node/src/peers/original-watch.ts'
import { scenarioOf } from '../copies/scenario.ts'
import { type Disaster, simulateSelfRestore } from '../copies/self-restore.ts'
import { corruptWriter, silentOriginal } from '../copies/silence.ts'
import { simulateCopies } from '../copies/simulation.ts'
import { Violation } from '../violation.ts'
import { getter, type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateCopies(scenarioOf(seed))
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `copy-${name}`, what, apply, hunt }
}

export function huntIn(
  run: (seed: number) => Promise<void>,
  invariant: string,
): NonNullable<Mutation['hunt']> {
  return seed =>
    run(seed).then(
      () => undefined,
      error => (error instanceof Violation && error.invariant === invariant ? error : undefined),
    )
}

function withFacts(change: Partial<DiskMark['facts']>): Undo {
  return getter(DiskMark.prototype, 'facts', original => {
    return function () {
      return { ...original.call(this), ...change }
    }
  })
}

function huntAfter(disaster: Disaster, invariant: string): NonNullable<Mutation['hunt']> {
  return huntIn(async seed => {
    const { failure } = await simulateSelfRestore(seed, disaster)
    if (failure !== undefined) throw failure
  }, invariant)
}

export const copyMutations: readonly Mutation[] = [
  {
    name: 'cluster-serves-without-lease',
    what: 'a cluster that cannot reach the store goes on serving',
    apply: () => getter(ClusterLease.prototype, 'isValid', () => () => true),
    hunt: huntAfter('isolated', 'LEASE-5'),
  },
  {
    name: 'cluster-restores-without-waiting',
    what: 'an empty instance does not wait for the answer of a living cluster',
    apply: () =>
      getter(Lease.prototype, 'observed', original => {
        return function () {
          const observed = original.call(this)
          return observed && { ...observed, ageMs: Number.POSITIVE_INFINITY }
        }
      }),
    hunt: huntAfter('cutOff', 'LEASE-5'),
  },
  {
    name: 'cluster-restores-nothing',
    what: 'an empty instance founds an empty cluster beside its backup',
    apply: () =>
      method(ClusterRestore.prototype, 'fill', () => async () => ({ clusterId: undefined })),
    hunt: huntAfter('lost', 'LEASE-6'),
  },
  {
    name: 'cluster-waits-for-lost-restorer',
    what: 'brokers without a complete copy keep the backup from being restored again',
    apply: () => getter(Quorum.prototype, 'isDispensable', () => () => false),
    hunt: huntAfter('interrupted', 'LEASE-6'),
  },
  {
    name: 'cluster-is-recovered-from-standby',
    what: 'a standby passes for a broker with records, and its recovery is offered',
    apply: () =>
      method(LiveRecovery.prototype, 'plan', original => {
        return async function (signal) {
          const plan = await original.call(this, signal)
          return typeof plan === 'string' ? plan : { ...plan, planId: 'any' }
        }
      }),
    hunt: huntAfter('standby', 'REC-9'),
  },
  {
    name: 'cluster-leases-mount-point',
    what: 'a cluster whose backup is unmounted goes on with the empty directory',
    apply: () => method(MountCheck.prototype, 'problem', () => async () => undefined),
    hunt: huntAfter('unmounted', 'LEASE-7'),
  },
  {
    name: 'cluster-is-copied-by-single-instance',
    what: 'an instance without join takes the backup of a cluster for its own',
    apply: () => getter(RestorePoint.prototype, 'brokerCount', () => () => 1),
    hunt: huntAfter('alone', 'LEASE-8'),
  },
  {
    name: 'copy-silent-original-is-forgotten',
    what: 'a copy looks for its original only at its start',
    apply: () => method(OriginalWatch.prototype, 'run', () => async () => {}),
    hunt: huntIn(silentOriginal, 'COPY-4'),
  },
  {
    name: 'copy-replaces-corrupt-writer',
    what: 'a copy names itself the writer of a backup whose entry is corrupt',
    apply: () => withFacts({ place: undefined }),
    hunt: huntIn(corruptWriter, 'BAK-8'),
  },
  {
    name: 'copy-corrupt-writer-stays',
    what: 'a corrupt entry stops the backup of the original for good',
    apply: () =>
      method(
        NumberedObjects.prototype,
        'skipCorrupt',
        () =>
          async function (successor, signal) {
            await successor(1)
            await this.sync(signal)
          },
      ),
    hunt: huntIn(corruptWriter, 'BAK-8'),
  },
  bug(
    'COPY-1',
    'calls-stored-addresses',
    "a copy is accepted at the addresses in its original's metadata",
    () => method(AddressBook.prototype, 'isListed', () => () => true),
  ),
  bug('COPY-2', 'place-is-ignored', "a copy writes to the backup as its original's next run", () =>
    withFacts({ place: 'same' }),
  ),
  bug(
    'COPY-2',
    'expires-originals-points',
    'a copy applies its own retention while its original is down',
    () => getter(WriterClaim.prototype, 'keptSinceMs', () => () => Number.POSITIVE_INFINITY),
  ),
  bug(
    'COPY-3',
    'last-round-is-forgotten',
    'a disk that has moved counts as older than its backup',
    () => withFacts({ lastRound: undefined }),
  ),
]
