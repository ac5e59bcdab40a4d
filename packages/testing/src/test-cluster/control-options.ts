// The option `control` of a test cluster. The server's code is loaded only if it is set.

import { ConfigError } from '@klamm/base/env'
import { checkedOptions } from '@klamm/cluster/internal/faults/checks'
import type { Controlled } from './control/session.ts'

/** Options of the control API, which listens on 127.0.0.1. */
export interface ControlOptions {
  /** Default: a free port. */
  readonly port?: number | undefined
  /** The bearer token of every request, with at least 16 characters. Default: a random one. */
  readonly token?: string | undefined
}

/** How another process reaches a test cluster and its control API. */
export interface ControlAccess {
  /** Such as `http://127.0.0.1:41234`. The paths of the API begin with `/v1`. */
  readonly url: string
  readonly token: string
  /** The variables that `klamm test` sets, such as `KAFKA_BROKERS` and `KLAMM_CONTROL_URL`. */
  readonly env: Readonly<Record<string, string>>
}

/** @inline */
export interface ControlHelpers {
  /** The address of the control API. Throws ConfigError unless the option `control` is set. */
  readonly control: ControlAccess
}

/** Adds `control`, and makes `close` close the API first. Rejects with ConfigError. */
export async function withControl<T extends Controlled['cluster'] & Controlled['helpers']>(
  cluster: T,
  option: boolean | ControlOptions = false,
): Promise<T & ControlHelpers> {
  let access: ControlAccess | undefined
  if (option !== false) {
    const options = checkedOptions('control', option === true ? {} : option, ['port', 'token'])
    const { serveControl } = await import('./control/server.ts')
    const server = await serveControl({ cluster, helpers: cluster }, options as ControlOptions)
    const { close } = cluster
    access = server.access
    cluster.close = async options => {
      await server[Symbol.asyncDispose]()
      await close(options)
    }
  }
  const get = (): ControlAccess => {
    if (access !== undefined) return access
    throw new ConfigError('the control API is off: start the cluster with control: true')
  }
  return Object.defineProperty(cluster, 'control', { get }) as T & ControlHelpers
}
