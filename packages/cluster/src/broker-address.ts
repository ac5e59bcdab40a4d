// The addresses at which clients reach one broker.

import { ConfigError } from '@klamm/base/env'
import type { NodeOptions } from '@klamm/node/run/node-options'

/** A broker's id and zone, and where clients reach it. */
export interface BrokerAddress {
  readonly brokerId: number
  readonly zone: string
  readonly host: string
  readonly port: number
  /** The addresses of all client listeners. The first is the same as `host` and `port`. */
  readonly listeners: readonly {
    readonly name: string
    readonly host: string
    readonly port: number
  }[]
}

/** Lets the system choose the port of each listener. Throws ConfigError if one is advertised. */
export function withFreePorts(options: NodeOptions): NodeOptions {
  const { brokerId, listeners } = options
  if (listeners.some(({ advertised }) => advertised !== undefined)) {
    throw new ConfigError(
      `cannot change the address of broker ${brokerId}: remove advertised.listeners, which sets it`,
    )
  }
  return { ...options, listeners: listeners.map(plan => ({ ...plan, port: 0 })) }
}

/** Returns the advertised addresses of a broker's client listeners. */
export function brokerAddressOf({ brokerId, zone, listeners: plans }: NodeOptions): BrokerAddress {
  const listeners = plans.map(({ name, host, port, advertised }) => {
    return { name, host, port, ...advertised }
  })
  const [{ host, port } = { host: '', port: 0 }] = listeners
  return { brokerId, zone, host, port, listeners }
}
