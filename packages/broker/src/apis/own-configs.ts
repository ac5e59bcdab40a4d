// The configs for a broker's id, rack and listeners. They are derived from the cluster plan and the
// bound ports, and reported as static broker configs.

import { type MetadataImage, peerListener } from '../metadata/index.ts'

/** By name; empty before the broker is registered. */
export function ownConfigs(image: MetadataImage, brokerId: number): ReadonlyMap<string, string> {
  const own = new Map<string, string>()
  const broker = image.cluster.broker(brokerId)
  if (broker === undefined) return own
  own.set('node.id', `${brokerId}`)
  own.set('broker.id', `${brokerId}`)
  if (broker.zone !== undefined) own.set('broker.rack', broker.zone)
  const listeners = broker.endpoints
    .filter(({ listener }) => listener !== peerListener)
    .map(({ listener, host, port }) => `${listener}://${host}:${port}`)
  own.set('listeners', listeners.join(','))
  own.set('advertised.listeners', listeners.join(','))
  return own
}
