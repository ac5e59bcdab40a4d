// Chooses the brokers of a restored cluster.

import { voterCount } from '../../config/voter-count.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import { RestoreError } from './choice.ts'
import { originalBrokers } from './restored-metadata.ts'

export interface WantedLayout {
  /** The zones in which the brokers are placed in turn. Default: each broker's own zone. */
  readonly zones?: readonly string[] | undefined
  /** Default: those of the point. */
  readonly brokerIds?: readonly number[] | undefined
  /** Default: the first brokers, taking the zones in turn. */
  readonly voterIds?: readonly number[] | undefined
}

export interface PlacedBroker {
  readonly brokerId: number
  readonly zone: string
  readonly isVoter: boolean
}

/** Throws RestoreError. */
export function layoutOf(image: MetadataImage, wanted: WantedLayout): PlacedBroker[] {
  const { zones, brokerIds = originalBrokers(image).map(each => each.brokerId) } = wanted
  const stranger = wanted.voterIds?.find(id => !brokerIds.includes(id))
  if (stranger !== undefined) {
    const message = `voter ${stranger} is not one of the brokers ${brokerIds.join(', ')}`
    throw new RestoreError('layout', message)
  }
  const brokers = brokerIds.map((brokerId, i) => {
    const zone = zones?.[i % zones.length] ?? image.cluster.broker(brokerId)?.zone
    return { brokerId, zone: zone ?? `broker-${brokerId}` }
  })
  const inTurn = [...Map.groupBy(brokers, each => each.zone).values()]
    .flatMap(some => some.map(({ brokerId }, rank) => ({ brokerId, rank })))
    .sort((a, b) => a.rank - b.rank)
  const voterIds =
    wanted.voterIds ?? inTurn.slice(0, voterCount(brokers.length)).map(each => each.brokerId)
  return brokers.map(each => ({ ...each, isVoter: voterIds.includes(each.brokerId) }))
}
