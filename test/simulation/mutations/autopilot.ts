// Bugs in the autopilot. Simulations with real or toy brokers look for them.

import { Broker } from '@klamm/broker'
import { DeployWindow } from '../../../packages/broker/src/metadata/autopilot/arrivals.ts'
import { Layout } from '../../../packages/broker/src/metadata/autopilot/layout.ts'
import { AutopilotReadiness } from '../../../packages/broker/src/metadata/autopilot/status.ts'
import { VoterChanges } from '../../../packages/broker/src/metadata/autopilot/voters.ts'
import { BrokerHeartbeats } from '../../../packages/broker/src/metadata/controller/heartbeats.ts'
import { TopicsImage } from '../../../packages/broker/src/metadata/image/topics.ts'
import { randomScaling } from '../../../packages/broker/src/metadata/testing/random-scaling.ts'
import { deployScenarioOf, scenarioOf } from '../elastic/scenario.ts'
import { simulateElastic } from '../elastic/simulation.ts'
import { Violation } from '../violation.ts'
import { getter, type Mutation, method } from './mutation.ts'

function withRealBrokers(invariant: string, isDeploy = false): NonNullable<Mutation['hunt']> {
  return async seed => {
    const { failure } = await simulateElastic(
      isDeploy ? deployScenarioOf(seed) : scenarioOf(seed, 30_000),
    )
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
}

function withToyBrokers(invariant: string): NonNullable<Mutation['hunt']> {
  return async seed => {
    try {
      randomScaling(seed)
      return undefined
    } catch (error) {
      return error instanceof Error && error.message.startsWith(invariant) ? error : undefined
    }
  }
}

export const autopilotMutations: readonly Mutation[] = [
  {
    name: 'pilot-votes-without-proof-of-life',
    what: 'a broker gets a vote because it is not fenced yet',
    hunt: withToyBrokers('PILOT-1'),
    apply: () =>
      method(VoterChanges.prototype, 'next', original => {
        return function (members, wanted, quorum, nowMs) {
          const followers = quorum.followers.map(each =>
            members.get(each.id.nodeId)?.isActive ? { ...each, lastContactMs: nowMs + 1 } : each,
          )
          return original.call(this, members, wanted, { ...quorum, followers }, nowMs)
        }
      }),
  },
  {
    name: 'pilot-drops-the-last-in-sync-replica',
    what: 'a replica is removed as if all others were in sync',
    hunt: withToyBrokers('PILOT-2'),
    apply: () =>
      method(Layout.prototype, 'keepOnly', original => {
        return function (place, replicas, decision) {
          const { partition } = place
          const inSync = { ...partition, isr: partition.replicas }
          return original.call(this, { ...place, partition: inSync }, replicas, decision)
        }
      }),
  },
  {
    name: 'pilot-counts-a-copy-too-early',
    what: 'a new replica counts toward min ISR before it is in sync',
    hunt: withToyBrokers('PILOT-3'),
    apply: () =>
      method(Layout.prototype, 'copy', original => {
        return function (place, taken, out, reason) {
          const noRoom = original.call(this, place, taken, out, reason)
          const record = noRoom === undefined ? this.records.pop() : undefined
          if (record !== undefined) this.records.push({ ...record, addingReplicas: undefined })
          return noRoom
        }
      }),
  },
  {
    name: 'pilot-forgets-a-holder',
    what: 'an absent broker is forgotten although it still has replicas',
    hunt: withRealBrokers('PILOT-4'),
    apply: () => getter(TopicsImage.prototype, 'holders', () => () => new Set()),
  },
  {
    name: 'pilot-waits-for-a-dead-target',
    what: 'a reassignment that waits for a broker that has gone is never ended',
    hunt: withToyBrokers('PILOT-5'),
    apply: () =>
      method(Layout.prototype, 'keepOnly', original => {
        return function (place, replicas, decision) {
          if (place.partition.addingReplicas.length > 0) return true
          return original.call(this, place, replicas, decision)
        }
      }),
  },
  {
    name: 'pilot-ready-before-the-copy',
    what: 'a new broker is ready while its standby replicas are being copied',
    hunt: withRealBrokers('PILOT-6', true),
    apply: () =>
      getter(AutopilotReadiness.prototype, 'reason', original => {
        return function () {
          const reason = original.call(this)
          return reason?.startsWith('the data is being copied') ? undefined : reason
        }
      }),
  },
  {
    name: 'pilot-window-ends-at-once',
    what: 'standby replicas are removed as soon as they are complete',
    hunt: withRealBrokers('PILOT-6', true),
    apply: () =>
      method(DeployWindow.prototype, 'endMs', original => {
        return function (config) {
          return original.call(this, { ...config, deployWindowMs: 100 })
        }
      }),
  },
  {
    name: 'pilot-window-never-ends',
    what: 'standby replicas stay for good after a scale-out',
    hunt: withToyBrokers('PILOT-5'),
    apply: () => method(DeployWindow.prototype, 'copied', () => () => {}),
  },
  {
    name: 'pilot-releases-the-last-copy',
    what: 'a stopping broker may go while its replicas are being copied',
    hunt: withToyBrokers('PILOT-7'),
    apply: () =>
      method(BrokerHeartbeats.prototype, 'answer', original => {
        return function (id, answer) {
          const isEarly = answer === 'moving' && this.intent(id) === 'stop'
          original.call(this, id, isEarly ? 'done' : answer)
        }
      }),
  },
  {
    name: 'pilot-hides-what-is-left',
    what: 'a broker that stops with the last copy reports a clean stop',
    hunt: withRealBrokers('PILOT-7', true),
    apply: () =>
      method(Broker.prototype, 'stop', original => {
        return async function (handOverMs) {
          await original.call(this, handOverMs)
          return undefined
        }
      }),
  },
]
