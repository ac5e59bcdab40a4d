// Bugs in how instances form and join a cluster. The elastic simulation looks for them.

import { BrokerHeartbeats } from '../../../packages/broker/src/metadata/controller/heartbeats.ts'
import { Quorum } from '../../../packages/broker/src/quorum/quorum.ts'
import { FoundingPermission } from '../../../packages/node/src/join/founding-permission.ts'
import { Newcomer } from '../../../packages/node/src/join/newcomer.ts'
import { AddressBook } from '../../../packages/node/src/peers/address-book.ts'
import { Checker } from '../elastic/checker.ts'
import { simulateFounding } from '../elastic/founding.ts'
import { fleetWithHiddenSurvivor } from '../elastic/hidden-survivor.ts'
import { scenarioOf } from '../elastic/scenario.ts'
import { simulateElastic } from '../elastic/simulation.ts'
import { Violation } from '../violation.ts'
import { getter, type Mutation, method, violationOf } from './mutation.ts'

/** Reckless seeds are short, and are about the first seconds of a cluster. */
function hunting(invariant: string, isReckless: boolean): NonNullable<Mutation['hunt']> {
  return async seed => {
    const scenario = scenarioOf(seed, 30_000)
    if (scenario.isReckless !== isReckless) return undefined
    const { failure } = await simulateElastic(scenario)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
}

async function besideHiddenSurvivor(seed: number): Promise<Error | undefined> {
  const fleet = await fleetWithHiddenSurvivor(seed)
  for (let i = 0; i < 3; i++) fleet.add()
  await fleet.world.scheduler.runFor(10_000)
  try {
    new Checker(fleet).checkIdentities()
    return undefined
  } catch (error) {
    if (error instanceof Violation) return error
    throw error
  }
}

const whileFounding: Mutation['hunt'] = seed =>
  simulateFounding(seed).then(() => undefined, violationOf)

export const joiningMutations: readonly Mutation[] = [
  {
    name: 'join-silence-counts-as-empty',
    what: 'a cluster forms although an instance does not answer, as in Consul',
    hunt: hunting('JOIN-1', true),
    apply: () =>
      method(Newcomer.prototype, 'lookAround', original => {
        return async function (signal) {
          const seen = await original.call(this, signal)
          return seen.filter(({ answer }) => !('problem' in answer))
        }
      }),
  },
  {
    name: 'join-callers-are-not-asked',
    what: 'an instance relies on DNS alone, which does not list a running member',
    hunt: besideHiddenSurvivor,
    apply: () =>
      method(Newcomer.prototype, 'lookAround', original => {
        return async function (signal) {
          return (await original.call(this, signal)).filter(({ source }) => source !== 'caller')
        }
      }),
  },
  {
    name: 'join-founds-unasked',
    what: 'empty instances that find only each other found a cluster',
    hunt: whileFounding,
    apply: () => method(FoundingPermission.prototype, 'refusal', () => () => undefined),
  },
  {
    name: 'join-permission-stays-on',
    what: 'a time in `bootstrap` still permits a new cluster after it has passed',
    hunt: whileFounding,
    apply: () =>
      getter(FoundingPermission.prototype, 'isGiven', original => {
        return function () {
          return original.call(this) || this.hasExpired
        }
      }),
  },
  {
    name: 'join-id-is-not-reserved',
    what: 'a new instance gets the id after the highest that is registered',
    hunt: hunting('JOIN-2', true),
    apply: () =>
      method(Quorum.prototype, 'assignBrokerId', () => {
        return async function () {
          return Math.max(1, ...this.image.cluster.brokers.keys()) + 1
        }
      }),
  },
  {
    name: 'join-leaves-without-waiting',
    what: 'a broker has left as soon as the controller has heard of its wish',
    hunt: hunting('JOIN-3', false),
    apply: () => method(BrokerHeartbeats.prototype, 'handOver', () => () => 'done'),
  },
  {
    name: 'join-new-address-is-ignored',
    what: 'a broker is only ever called at the address that it has registered',
    hunt: hunting('JOIN-4', false),
    apply: () =>
      method(AddressBook.prototype, 'learn', original => {
        return function (brokerId, address) {
          if (this.find(brokerId) === undefined) original.call(this, brokerId, address)
        }
      }),
  },
]
