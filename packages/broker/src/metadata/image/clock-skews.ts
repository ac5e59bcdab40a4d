// The brokers whose clocks differ from the others', as the controller keeps them in the metadata:
// in a config of a broker resource that no request can name.

import type { ClockSkew } from '@klamm/protocol/cluster-health'
import type { ConfigRecord } from '../records/records.ts'
import type { MetadataImage } from './image.ts'

const clocksResource = 'clocks'

/** Sorted by broker id. A broker keeps its entry while it is down. */
export function storedClockSkews({ configs }: MetadataImage): readonly ClockSkew[] {
  const text = configs.of('broker', clocksResource).get('skews')
  return text === undefined ? [] : JSON.parse(text)
}

export function clockSkewsRecord(skews: readonly ClockSkew[]): ConfigRecord {
  const value = skews.length === 0 ? undefined : JSON.stringify(skews)
  return {
    kind: 'config',
    resourceType: 'broker',
    resourceName: clocksResource,
    name: 'skews',
    value,
  }
}

/** The skews that health reports: those of the brokers that serve. */
export function clockSkews(image: MetadataImage): ClockSkew[] {
  return storedClockSkews(image).filter(({ brokerId }) => image.cluster.isUnfenced(brokerId))
}

/** The brokers that lead a partition only if no other replica can (CLOCK-1). */
export function outvotedBrokers(image: MetadataImage): number[] {
  return storedClockSkews(image).flatMap(({ brokerId, isOutvoted }) => (isOutvoted ? brokerId : []))
}
