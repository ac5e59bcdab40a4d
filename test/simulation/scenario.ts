// A scenario is the complete input of a run: the workload and the fault schedule. Each seed
// generates one scenario. A failing scenario can be minimized and saved (see shrink.ts).

import { seededRandom } from '@klamm/base'
import {
  type FaultSchedule,
  randomFaultSchedule,
} from '../../packages/testing/src/simulation/faults.ts'
import { readsOf } from './reads/uncached-disk.ts'
import { shareMachines, shareOptions, withQueueSkew, withShareLoad } from './share/share-options.ts'
import { transactionFaults, transactionMachines } from './transactions/transaction-options.ts'
import { stalledLinks } from './workload/stalled-links.ts'
import { programsOf, type SwarmOptions, swarmOptions } from './workload/swarm.ts'

export interface Scenario extends FaultSchedule {
  /** The seed for all random choices during the run. */
  readonly seed: number
  /** Simulated time with faults. */
  readonly durationMs: number
  readonly swarm: SwarmOptions
}

export const brokerIds: readonly number[] = [1, 2, 3]

/**
 * The loads that only some seeds have. `stores` is a queue on a job store, `queues` one on a share
 * group, and `shares` are plain share consumers.
 */
export const loads = ['stores', 'queues', 'shares', 'transactions'] as const

export type LoadName = (typeof loads)[number]

export function loadOf({ share, transactions }: SwarmOptions): LoadName | undefined {
  if (share?.queue?.isStore) return 'stores'
  if (share !== undefined) return share.queue === undefined ? 'shares' : 'queues'
  return transactions === undefined ? undefined : 'transactions'
}

function swarmOf(seed: number, { mayShare = true } = {}): SwarmOptions {
  const random = seededRandom(`${seed}`)
  const swarm = swarmOptions(random.fork('swarm'), brokerIds.length)
  const isFree = mayShare && swarm.transactions === undefined
  const share = isFree ? shareOptions(random.fork('share groups')) : undefined
  return share === undefined ? swarm : withShareLoad(swarm, share)
}

/** The scenario of a seed. If `mayShare` is false, it is built as if no share group were drawn. */
export function scenarioOf(seed: number, durationMs: number, { mayShare = true } = {}): Scenario {
  const random = seededRandom(`${seed}`)
  const drawn = swarmOf(seed, { mayShare })
  // The checkers read a corrupt log again after each event, which would freeze a cold broker.
  const swarm = { ...drawn, reads: drawn.weights.flipBit > 0 ? undefined : readsOf(seed) }
  const sharing = swarm.share === undefined ? [] : Object.values(shareMachines(swarm.share)).flat()
  const clients = [...programsOf(swarm).map(({ name }) => name), ...sharing]
  const schedule = randomFaultSchedule(random.fork('harm'), {
    settings: swarm,
    brokerIds,
    clients,
    durationMs,
  })
  const stalled = programsOf(swarm)
    .filter(({ kind }) => kind === 'producer' && swarm.hasStalledLinks)
    .map(({ name }) => name)
  const stalls = stalledLinks(random.fork('stalls'), stalled, brokerIds, durationMs)
  const others = transactionFaults(random.fork('transaction faults'), swarm, brokerIds, durationMs)
  return {
    seed,
    durationMs,
    swarm,
    ...schedule,
    faults: loadOf(swarm) === 'queues' ? schedule.faults.map(withQueueSkew) : schedule.faults,
    clientFaults: [...schedule.clientFaults, ...stalls, ...others],
  }
}

/**
 * The runs of a seed, or only those with `load`. A seed with a queue has two, with the same
 * programs and faults: on a job store, and on a share group.
 */
export function scenariosOf(seed: number, durationMs: number, load?: LoadName): Scenario[] {
  const drawn = scenarioOf(seed, durationMs)
  const all = [drawn]
  const { share } = drawn.swarm
  if (share?.queue !== undefined) {
    // A store treats a long back-off like a short one.
    const backoffMs = Math.min(share.queue.backoffMs, 1_000)
    const queue = { ...share.queue, isStore: true, backoffMs }
    all.unshift({ ...drawn, swarm: { ...drawn.swarm, share: { ...share, queue } } })
  }
  return all.filter(({ swarm }) => load === undefined || loadOf(swarm) === load)
}

/** The run that the seed would give if it had drawn no transactional load. */
export function withoutTransactions(scenario: Scenario): Scenario {
  const { transactions, ...swarm } = scenario.swarm
  if (transactions === undefined) return scenario
  const machines = Object.values(transactionMachines(transactions)).flat()
  const clientFaults = scenario.clientFaults.filter(({ client }) => !machines.includes(client))
  return { ...scenario, swarm, clientFaults }
}
