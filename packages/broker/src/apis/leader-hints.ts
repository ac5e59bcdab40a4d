// Current leader hints in Produce and Fetch responses (KIP-951).

import type { MetadataImage, PartitionImage } from '../metadata/index.ts'
import { brokerView } from './topic-view.ts'

export interface LeaderIdAndEpoch {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export interface NodeEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

const unknown: LeaderIdAndEpoch = { leaderId: -1, leaderEpoch: -1 }

export function leaderHint(image: PartitionImage | undefined): LeaderIdAndEpoch {
  if (image === undefined) return unknown
  return { leaderId: image.leader, leaderEpoch: image.leaderEpoch }
}

/** The brokers' endpoints on the given listener. Brokers without one are omitted. */
export function leaderEndpoints(
  image: MetadataImage,
  listenerName: string | undefined,
  ids: ReadonlySet<number>,
): NodeEndpoint[] {
  const endpoints: NodeEndpoint[] = []
  for (const id of ids) {
    const broker = image.cluster.broker(id)
    const view = broker === undefined ? undefined : brokerView(broker, listenerName)
    if (view !== undefined) endpoints.push({ nodeId: id, ...view })
  }
  return endpoints
}
