// Reads from the metadata which instances the cluster of a store can lose.

import { type BrokerLayers, brokerValue } from '../../config/effective.ts'
import { storedAutopilot } from '../../metadata/autopilot/stored.ts'
import { demotedBrokers, type MetadataImage } from '../../metadata/index.ts'
import type { Partition } from '../../partition/partition.ts'
import type { Instances } from '../state/instances.ts'

/** Undefined if no job is held. A lone instance must run every job itself. */
export function instancesOf(
  { leader }: Partition,
  image: MetadataImage,
  layers: BrokerLayers,
  voters: readonly number[],
): Instances | undefined {
  const { cluster } = image
  const holdMs = Number(brokerValue('klamm.interrupted.job.hold.ms', layers))
  const count = cluster.brokers.size
  if (leader === undefined || holdMs === 0 || count < 2) return undefined
  const { stopping = [], away = [] } = storedAutopilot(image).roles ?? {}
  const serving = [...cluster.brokers.keys()].filter(
    id => cluster.isActive(id) && !stopping.includes(id),
  )
  const { isr, replicas } = leader.partition
  // A store that needs all its replicas would otherwise have no instance to run the job on.
  const minIsr = Math.max(1, Math.min(leader.effectiveMinIsr, replicas.length - 1))
  return { holdMs, count, serving, demoted: demotedBrokers(image), away, voters, isr, minIsr }
}
