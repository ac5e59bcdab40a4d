// Port numbers for a cluster. All brokers listen on 127.0.0.1, so each cluster gets its own block
// of ports. The block is divided into one range per listener, and broker n listens at offset n of
// each range.

import type { Listener } from './settings.ts'

export const brokerHost = '127.0.0.1'

export const portsPerCluster = 200

/** The highest broker id. Ids are never reused, so each attempt to add a broker consumes an id. */
const maxBrokerId = 49

/** Returns an error message if fewer than `added` broker ids are left, otherwise undefined. */
export function brokerIdShortage(highestId: number, added: number): string | undefined {
  const left = Math.max(0, maxBrokerId - highestId)
  if (added <= left) return undefined
  return (
    `the cluster needs ${added} more broker ids, but has ${left} left: the maximum id is ` +
    `${maxBrokerId}, and the ids of brokers that were removed or failed to start are not ` +
    'reused; create a new cluster'
  )
}

const offsets = { PLAINTEXT: 0, TLS: 50, SCRAM: 100, IAM: 150 } as const

export function brokerPort(firstPort: number, listener: Listener, brokerId: number): number {
  return firstPort + offsets[listener] + brokerId
}

export function metricsPort(firstPort: number): number {
  return firstPort
}

/**
 * The MSK server listens on this port to reserve the cluster's block of ports, so that other MSK
 * servers on the same host do not allocate that block.
 */
export function reservationPort(firstPort: number): number {
  return firstPort + offsets.TLS
}
