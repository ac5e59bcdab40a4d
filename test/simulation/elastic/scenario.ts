// What one seed of the elastic simulation does: how the instances find each other, when they come
// and go, and the faults meanwhile.

import { type Random, seededRandom } from '@klamm/base'
import {
  type Conditions,
  type FaultKind,
  type FaultSchedule,
  faultKinds,
  randomFaultSchedule,
} from '../../../packages/testing/src/simulation/faults.ts'

const slots: readonly number[] = [1, 2, 3, 4, 5, 6, 7]

/**
 * - `add`: a new instance starts.
 * - `remove`: an instance stops for good, and its disk is gone.
 * - `removeStandbys`: the same for all that store nothing, at once.
 * - `wipe`: an instance restarts with an empty disk.
 * - `replace`: `remove`, and `add` under a new address.
 * - `leave`: an instance hands everything over, and is then removed.
 * - `leaveAndReturn`: it starts again with its disk instead.
 */
const changeKinds = [
  'add',
  'remove',
  'removeStandbys',
  'wipe',
  'replace',
  'leave',
  'leaveAndReturn',
] as const

export interface Change {
  readonly atMs: number
  readonly kind: (typeof changeKinds)[number]
  /** Selects the instance, from 0 to below 1. */
  readonly pick: number
}

export interface Deploy {
  /**
   * - `blueGreen`: all new instances become ready, and then the old ones stop.
   * - `rolling`: an old instance stops after each new one, and the next does not wait for it.
   * - `rollback`: one old instance is replaced, and then a further one replaces the new ones.
   * - `stopAll`: all stop, and start again on their disks.
   */
  readonly kind: 'blueGreen' | 'rolling' | 'rollback' | 'stopAll'
  readonly from: number
  readonly to: number
  readonly startsTogether: boolean
  readonly stopsTogether: boolean
  /** If false, new instances are ready without the data, and only the exit codes protect it. */
  readonly hasWindow: boolean
  /** How often a process crashes and restarts while new instances are not ready. */
  readonly crashes: number
}

/** See quorum-loss.ts. */
export interface Outage {
  readonly kind: (typeof outageKinds)[number]
  readonly instances: number
}

const outageKinds = ['lostDisks', 'closedPort', 'lostDisks', 'cutOff', 'staggeredStop'] as const

export interface Scenario {
  readonly seed: number
  readonly durationMs: number
  /** The machines. One that has no instance is vacant. */
  readonly slots: readonly number[]
  /** In place of `changes` and `schedule`. */
  readonly deploy?: Deploy
  readonly outage?: Outage
  /** `dns`: one name, and a new address at each start. `list`: an address per machine. */
  readonly join: 'dns' | 'list'
  /** The longest time until DNS has a new address. */
  readonly dnsLagMs: number
  readonly expect: number
  readonly dataBrokers: number
  /** When each of the first instances starts. */
  readonly startsMs: readonly number[]
  /**
   * If true, disks are lost at any moment, so only JOIN-1 and JOIN-2 must hold. Otherwise a disk is
   * lost only while the cluster can spare it.
   */
  readonly isReckless: boolean
  /** The machines that are cut off from the others from the start. */
  readonly cutOff: readonly number[]
  readonly changes: readonly Change[]
  readonly conditions: Conditions
  readonly schedule: FaultSchedule
}

/** `changes` loses disks, and corruption must not be combined with that. */
const unusedFaults: readonly FaultKind[] = ['replaceDisk', 'flipBit']

export function scenarioOf(seed: number, faultsMs: number): Scenario {
  const random = seededRandom(`elastic ${seed}`)
  const isReckless = random.chance(0.2)
  // A reckless run is about the first seconds, in which the cluster forms.
  const durationMs = isReckless ? faultsMs / 2 : faultsMs
  const join = random.chance(0.7) ? 'dns' : 'list'
  const expect = join === 'dns' && random.chance(0.4) ? 1 : 3
  const spreadMs = random.pick([0, 5, 100, 3_000])
  const count = expect + (random.chance(0.5) ? 0 : random.below(slots.length - expect + 1))
  const weights = Object.fromEntries(
    faultKinds.map(kind => {
      const isUsed = !unusedFaults.includes(kind) && random.chance(0.6)
      return [kind, isUsed ? random.float() * (kind === 'killAll' ? 0.3 : 1) : 0]
    }),
  ) as Record<FaultKind, number>
  const settings = {
    meanFaultMs: random.pick(isReckless ? [200, 1_000] : [1_500, 4_000, 12_000]),
    maxFaultMs: random.pick([2_000, 6_000, 15_000]),
    meanClientFaultMs: durationMs,
    weights,
    cutProbabilities: { ack: 0, deletion: 0, election: 0, join: 0 },
  }
  return {
    seed,
    durationMs,
    slots,
    join,
    dnsLagMs: isReckless ? 8_000 : 1_500,
    expect,
    dataBrokers: random.chance(0.8) ? 3 : 5,
    startsMs: Array.from({ length: count }, () => random.float() * spreadMs),
    isReckless,
    cutOff: isReckless && random.chance(0.4) ? slots.filter(() => random.chance(0.5)) : [],
    changes: changesOf(random.fork('changes'), durationMs, isReckless),
    conditions: {
      lossProbability: random.pick([0, 0, 0.01]),
      meanExtraFlushMs: slots.map(() => random.pick([0.5, 0.5, 5, 30])),
    },
    schedule: randomFaultSchedule(random.fork('faults'), {
      settings,
      brokerIds: slots,
      clients: [],
      durationMs,
    }),
  }
}

/** The numbers of instances before and after a deploy. */
const sizes = [
  [1, 1],
  [2, 2],
  [3, 3],
  [3, 3],
  [5, 5],
  [3, 5],
  [5, 3],
] as const

export function deployScenarioOf(seed: number): Scenario {
  const random = seededRandom(`deploy ${seed}`)
  const [from, to] = random.pick(sizes)
  const machines = Array.from({ length: 11 }, (_, i) => i + 1)
  const hasWindow = random.chance(0.75)
  return {
    seed,
    durationMs: 0,
    slots: machines,
    deploy: {
      kind: random.pick(['blueGreen', 'blueGreen', 'blueGreen', 'rolling', 'rollback', 'stopAll']),
      from,
      to,
      startsTogether: random.chance(0.6),
      stopsTogether: random.chance(0.6),
      hasWindow,
      crashes: random.pick([0, 0, 1, 3]),
    },
    join: 'dns',
    dnsLagMs: 1_500,
    expect: Math.min(from, 3),
    dataBrokers: random.chance(0.8) ? 3 : 5,
    startsMs: [],
    isReckless: false,
    cutOff: [],
    changes: [],
    conditions: {
      lossProbability: random.pick([0, 0, 0.01]),
      meanExtraFlushMs: machines.map(() => random.pick([0.5, 0.5, 5, 30])),
    },
    schedule: { faults: [], cuts: [], clientFaults: [] },
  }
}

export function outageScenarioOf(seed: number): Scenario {
  const { deploy: _, ...quiet } = deployScenarioOf(seed)
  const kind = outageKinds[seed % outageKinds.length] ?? 'lostDisks'
  const outage = { kind, instances: seed % 2 === 0 ? 5 : 3 }
  return { ...quiet, outage, slots, join: 'list', expect: 3, dataBrokers: 3 }
}

function changesOf(random: Random, durationMs: number, isReckless: boolean): Change[] {
  const kinds = ['add' as const, 'add' as const, ...changeKinds.filter(() => random.chance(0.7))]
  const meanMs = random.pick(isReckless ? [100, 300, 1_000] : [700, 2_000, 5_000])
  const changes: Change[] = []
  for (let atMs = 0; changes.length < 60;) {
    atMs += -Math.log(1 - random.float()) * meanMs
    if (atMs >= durationMs) break
    changes.push({ atMs, kind: random.pick(kinds), pick: random.float() })
  }
  return changes
}
