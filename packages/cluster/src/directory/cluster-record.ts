// The persistent identity of a cluster: its id and its brokers.

import { type Random, type Uuid, uuidFrom } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'
import { freeAddress } from '@klamm/node/config/subnet'
import type { RestoredCluster } from '@klamm/node/directory/restored'
import { type BrokerPlan, planCluster } from '../plan.ts'
import type { CheckedSpec } from '../spec.ts'

export interface MemberRecord extends BrokerPlan {
  /** The id of the broker's first data directory. */
  readonly directoryId: Uuid
  /** The broker's own IP address, if the cluster uses subnets. */
  readonly host?: string | undefined
  /** Added to the first broker's ports. Default: one less than the id. */
  readonly portOffset?: number | undefined
}

export interface ClusterRecord {
  readonly clusterId: Uuid
  /** The initial layout; brokers may have been added or removed since. */
  readonly zones: readonly string[]
  readonly brokersPerZone: number
  readonly brokers: readonly MemberRecord[]
  /** Ids are never reused, so that stale state of a removed broker cannot apply to a new one. */
  readonly nextBrokerId: number
}

export function newRecord(spec: CheckedSpec, random: Random, clusterId?: Uuid): ClusterRecord {
  const brokers: MemberRecord[] = []
  for (const plan of planCluster(spec)) {
    const host = hostFor(plan.zone, spec, brokers)
    brokers.push({ ...plan, directoryId: uuidFrom(random), host })
  }
  return {
    clusterId: clusterId ?? uuidFrom(random),
    zones: [...spec.zones],
    brokersPerZone: spec.brokersPerZone,
    brokers,
    nextBrokerId: brokers.length + 1,
  }
}

/**
 * The restored brokers keep their ids, and take the zones and consecutive ports of the spec. Throws
 * ConfigError if the spec is for a cluster of another size.
 */
export function restoredRecord(restored: RestoredCluster, spec: CheckedSpec): ClusterRecord {
  const { zones, brokersPerZone } = spec
  const [count, wanted] = [restored.brokers.length, zones.length * brokersPerZone]
  const old = [...new Set(restored.brokers.map(({ zone }) => zone))]
  const hasSameZones = old.length === zones.length && old.every(zone => zones.includes(zone))
  // Brokers may have been added to the cluster that this spec created.
  if (count < wanted || (count > wanted && !hasSameZones)) {
    throw new ConfigError(
      `data directory ${spec.dataDirectory} holds ${count} restored broker${count === 1 ? '' : 's'}, ` +
        `not ${wanted}: start it with that many zones, or restore into another directory with ` +
        `--zones ${zones.length} --brokers-per-zone ${brokersPerZone}`,
    )
  }
  const brokers: MemberRecord[] = []
  for (const [i, broker] of restored.brokers.entries()) {
    const place = old.length === zones.length ? old.indexOf(broker.zone) : i % zones.length
    const zone = hasSameZones ? broker.zone : (zones[place] ?? '')
    const portOffset = i === broker.brokerId - 1 ? undefined : i
    brokers.push({ ...broker, zone, host: hostFor(zone, spec, brokers), portOffset })
  }
  return { ...restored, zones: [...zones], brokersPerZone, brokers }
}

/**
 * Returns a free IP address for a new broker in the zone's subnet, or undefined if no subnets are
 * configured. Throws ConfigError.
 */
export function hostFor(
  zone: string,
  { subnets }: Pick<CheckedSpec, 'subnets'>,
  brokers: readonly Pick<MemberRecord, 'host'>[],
): string | undefined {
  if (subnets === undefined) return undefined
  const subnet = subnets.get(zone)
  if (subnet === undefined) throw new ConfigError(`no subnet is known for zone ${zone}`)
  const host = freeAddress(subnet, new Set(brokers.flatMap(each => each.host ?? [])))
  if (host === undefined)
    throw new ConfigError(`subnet ${subnet} has no free address for another broker`)
  return host
}
