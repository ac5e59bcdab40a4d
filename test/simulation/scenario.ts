// All that a run is made of, besides the code: who uses the cluster and how, and what harm is done
// when. A seed stands for one; a failing one can be made smaller and kept (see shrink.ts).

import { seededRandom } from '@klamm/base'
import {
  type FaultSchedule,
  randomFaultSchedule,
} from '../../packages/cluster/src/simulation/faults.ts'
import { stalledLinks } from './stalled-links.ts'
import { programsOf, type SwarmOptions, swarmOptions } from './swarm.ts'

export interface Scenario extends FaultSchedule {
  /** Of everything that is drawn while it runs. */
  readonly seed: number
  /** Simulated time with faults. */
  readonly durationMs: number
  readonly swarm: SwarmOptions
}

export const brokerIds: readonly number[] = [1, 2, 3]

export function scenarioOf(seed: number, durationMs: number): Scenario {
  const random = seededRandom(`${seed}`)
  const swarm = swarmOptions(random.fork('swarm'), brokerIds.length)
  const clients = programsOf(swarm).map(({ name }) => name)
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
  return {
    seed,
    durationMs,
    swarm,
    ...schedule,
    clientFaults: [...schedule.clientFaults, ...stalls],
  }
}
