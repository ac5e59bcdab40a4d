// Lets another simulation add to a run: it keeps the run's load, faults and checkers.

import type { SimWorld } from '@klamm/sim'
import type {
  SimCluster,
  SimClusterOptions,
} from '../../../packages/testing/src/simulation/sim-cluster.ts'

export interface Extension {
  /** `config` is what the brokers get unless the result has another. */
  clusterOptions(world: SimWorld, config: ReadonlyMap<string, string>): Partial<SimClusterOptions>
  afterEvent(cluster: SimCluster): void
  faultsBegan(): void
  /** Once true, the faults are healed early. */
  readonly endsFaults: boolean
  /** Called in the event in which the faults are healed. The run waits for it in virtual time. */
  healed(cluster: SimCluster): Promise<void>
  /** The offset of the metadata that a restore wrote to the disks, or 0. */
  readonly restoredOffset: number
  /** Describes what must still happen before the run ends. */
  unfinished(cluster: SimCluster): string | undefined
}
