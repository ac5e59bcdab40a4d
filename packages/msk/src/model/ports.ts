// The ports of a cluster. All brokers are on 127.0.0.1, so each cluster gets a block of ports with
// one range per listener, in which broker n has the n-th port.

import type { Listener } from './settings.ts'

export const brokerHost = '127.0.0.1'

export const portsPerCluster = 200

/** Ids are never reused, so removing and adding brokers uses them up. */
export const maxBrokerId = 49

const offsets = { PLAINTEXT: 0, TLS: 50, SCRAM: 100, IAM: 150 } as const

export function brokerPort(firstPort: number, listener: Listener, brokerId: number): number {
  return firstPort + offsets[listener] + brokerId
}

export function metricsPort(firstPort: number): number {
  return firstPort
}

/** The server keeps this port open, so that other servers on the host skip the block. */
export function reservationPort(firstPort: number): number {
  return firstPort + offsets.TLS
}
