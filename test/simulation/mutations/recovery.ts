// Bugs in the recovery from one disk.

import { CoordinatorState } from '../../../packages/broker/src/disaster/core/coordinator-state.ts'
import { jumps } from '../../../packages/broker/src/disaster/core/new-metadata.ts'
import { Survivor } from '../../../packages/broker/src/disaster/core/survivor.ts'
import { LiveRecovery } from '../../../packages/broker/src/disaster/live-recovery.ts'
import { LastContact } from '../../../packages/broker/src/quorum/last-contact.ts'
import { Quorum } from '../../../packages/broker/src/quorum/quorum.ts'
import { cutOffSurvivor } from '../copies/silence.ts'
import { runDisaster } from '../disaster/disaster.ts'
import { outageScenarioOf } from '../elastic/scenario.ts'
import { simulateElastic } from '../elastic/simulation.ts'
import { Violation } from '../violation.ts'
import { huntIn } from './copies.ts'
import { getter, type Mutation, method } from './mutation.ts'

function hunt(seed: number): Promise<Error | undefined> {
  return runDisaster(seed).then(
    () => undefined,
    (error: Error) => error,
  )
}

function inOutage(invariant: string): NonNullable<Mutation['hunt']> {
  return async seed => {
    const { failure } = await simulateElastic(outageScenarioOf(seed))
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
}

export const recoveryMutations: readonly Mutation[] = [
  {
    name: 'rec-last-contact-forgotten',
    what: 'a recovered cluster does not report since when it may lack writes',
    apply: () => method(LastContact.prototype, 'lost', () => () => {}),
    hunt: huntIn(cutOffSurvivor, 'REC-8'),
  },
  {
    name: 'rec-beside-a-quorum',
    what: 'a running broker is recovered although its peers have a controller',
    apply: () =>
      method(LiveRecovery.prototype, 'plan', plan => {
        return async function (signal) {
          const undo = method(Quorum.prototype, 'probePeers', probe => {
            return async function (aborted) {
              return { ...(await probe.call(this, aborted)), controller: undefined }
            }
          })
          // The probes begin before the first await.
          const planned = plan.call(this, signal)
          undo()
          return await planned
        }
      }),
    hunt: inOutage('REC-6'),
  },
  {
    name: 'rec-stored-addresses-unread',
    what: 'a broker that restarts without a quorum knows only the metadata that it has applied',
    apply: () =>
      getter(
        Quorum.prototype,
        'storedImage',
        () =>
          function (this: Quorum) {
            return this.image
          },
      ),
    hunt: inOutage('REC-7'),
  },
  {
    name: 'rec-lost-partition-called-complete',
    what: 'a recovery calls a partition complete although the survivor has no copy',
    apply: () =>
      method(
        Survivor.prototype,
        'copyOf',
        original =>
          function (topic, partition) {
            const copy = original.call(this, topic, partition)
            return copy === 'missing' ? 'complete' : copy
          },
      ),
    hunt,
  },
  {
    name: 'rec-leader-epochs-reused',
    what: 'a recovery continues with the leader epochs that the survivor knows',
    apply() {
      const { epoch } = jumps
      Object.assign(jumps, { epoch: 0 })
      return () => Object.assign(jumps, { epoch })
    },
    hunt,
  },
  {
    name: 'rec-transaction-left-open',
    what: 'a transaction that the recovered coordinator does not know stays open',
    apply: () =>
      method(
        CoordinatorState.prototype,
        'repairs',
        original =>
          function () {
            return original.call(this).filter(({ kind }) => kind !== 'abort')
          },
      ),
    hunt,
  },
]
