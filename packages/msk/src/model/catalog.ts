// The instance types and Kafka versions that MSK offers. Stored cluster records refer to these
// entries by name, so an entry must never be removed.

import type { ProvisionSpec } from '@klamm/provision'

type BrokerType = NonNullable<ProvisionSpec['brokerType']>

/**
 * The Klamm broker type to use for each MSK instance size. AWS recommends a maximum number of
 * partition replicas for each size, and the chosen broker type has that same maximum.
 */
const sizes: Readonly<Record<string, BrokerType>> = {
  large: 'medium',
  xlarge: 'medium',
  '2xlarge': 'large',
  '4xlarge': 'xlarge',
  '8xlarge': 'xlarge',
  '12xlarge': 'xlarge',
  '16xlarge': 'xlarge',
}

export const brokerTypeOf: ReadonlyMap<string, BrokerType> = new Map([
  ['kafka.t3.small', 'small'],
  ...['kafka.m5', 'kafka.m7g', 'express.m7g'].flatMap(family =>
    Object.entries(sizes).map(([size, type]) => [`${family}.${size}`, type] as const),
  ),
  ['kafka.m5.24xlarge', 'xlarge'],
])

/**
 * The Kafka versions that can be requested, oldest first. Clusters run the same broker code
 * whatever their version, which only `limitToVersion` gives an effect.
 */
export const kafkaVersions = [
  ...['2.8.1', '3.1.1', '3.2.0', '3.3.1', '3.3.2', '3.4.0', '3.5.1', '3.6.0'],
  ...['3.7.x', '3.7.x.kraft', '3.8.x', '3.8.x.kraft', '3.9.x', '3.9.x.kraft'],
  ...['4.0.x.kraft', '4.1.x.kraft', '4.2.x.kraft'],
]

export function isDeprecated(version: string): boolean {
  return kafkaVersions.indexOf(version) < kafkaVersions.indexOf('3.7.x')
}

/** The form of MSK's version names: `2.4.1.1`, `2.8.2.tiered`, `3.9.x`, `4.1.x.kraft`. */
export const versionPattern = /^\d\d?\.\d\d?\.(?:\d\d?|x)(?:\.(?:\d|kraft|tiered))?$/

/** Whether `target` is newer and uses the same kind of metadata store (ZooKeeper or KRaft). */
export function isUpgrade(version: string, target: string): boolean {
  const isSameStore = target.endsWith('.kraft') === version.endsWith('.kraft')
  return isSameStore && versionPattern.test(target) && rankOf(target) > rankOf(version)
}

/** The listed versions that `version` can be upgraded to. */
export function upgradesOf(version: string): string[] {
  return kafkaVersions.filter(target => isUpgrade(version, target))
}

function rankOf(version: string): number {
  const parts = version.replace('x', '99').split('.')
  return [0, 1, 2, 3].reduce((rank, i) => rank * 100 + (Number(parts[i]) || 0), 0)
}

/**
 * Availability zone ids in AWS's form: `euc1-az1` in eu-central-1, `apse2-az1` in ap-southeast-2.
 */
export function zoneIdsOf(region: string, count: number): string[] {
  const [area = '', ...rest] = region.split('-')
  const place = rest.map(word =>
    (word.match(/north|south|east|west|central/g) ?? [word]).map(part => part.charAt(0)),
  )
  return Array.from({ length: count }, (_, i) => `${area}${place.flat().join('')}-az${i + 1}`)
}
