// How an instance without a disk learns the state of its cluster: it asks, as a client.

import { messageOf } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Admin } from '@klamm/client'
import type { ClusterHealth } from '@klamm/node/metrics/health'
import type { ServiceHealth } from './member.ts'

/** `health()` promises to take at most 2 s. */
export const healthTimeoutMs = 1_800

/** Reading the whole cluster's health costs a request per broker, so a result is used this long. */
const keptMs = 2_000

/** What a client says of a peer port whose broker does not accept clients. */
const closedEarly = /the connection was closed before the first response[^)]*\)/g

export class ClusterWatch implements AsyncDisposable {
  readonly #newAdmin: () => Admin
  /** Whether `obstacle` has ever found none. */
  hasBeenUsable = false
  #admin: Admin | undefined
  #last: { readonly health: Promise<ClusterHealth>; readonly untilMs: number } | undefined

  constructor(newAdmin: () => Admin) {
    this.#newAdmin = newAdmin
  }

  /** Resolves with what keeps this instance from using the cluster, if anything. */
  async obstacle(timeoutMs: number): Promise<Error | undefined> {
    const limit = limitOf(timeoutMs)
    try {
      this.#admin ??= this.#newAdmin()
      await this.#admin.connect({ ...limit(), failFast: true })
      const { controllerId, brokers, noController } = await this.#admin.describeCluster(limit())
      if (noController !== undefined) return new Error(noController)
      if (controllerId === undefined) return new Error('the cluster has no controller')
      this.hasBeenUsable ||= brokers.length > 0
      return brokers.length === 0 ? new Error('no broker of the cluster is ready') : undefined
    } catch (cause) {
      const reason = messageOf(cause).replaceAll(closedEarly, 'its broker is starting or stopping')
      return new Error(`cannot reach the cluster: ${reason}`, { cause })
    }
  }

  /** Never rejects. */
  async serviceHealth(): Promise<ServiceHealth> {
    const endMs = nodeClock.monotonicMs() + healthTimeoutMs
    const obstacle = await this.obstacle(healthTimeoutMs)
    if (obstacle !== undefined) {
      const reasons = [obstacle.message]
      return { isLive: true, isReady: false, reasons, cluster: { status: 'unavailable', reasons } }
    }
    const cluster = await this.#health(endMs - nodeClock.monotonicMs())
    return { isLive: true, isReady: true, reasons: [], cluster }
  }

  #health(timeoutMs: number): Promise<ClusterHealth> {
    const nowMs = nodeClock.monotonicMs()
    if (this.#last === undefined || nowMs >= this.#last.untilMs)
      this.#last = { health: this.#read(timeoutMs), untilMs: nowMs + keptMs }
    return this.#last.health
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#admin?.close()
  }

  async #read(timeoutMs: number): Promise<ClusterHealth> {
    const limit = limitOf(timeoutMs)
    try {
      const { readClusterHealth } = await import('@klamm/node/metrics/read-health')
      this.#admin ??= this.#newAdmin()
      return await readClusterHealth(this.#admin, limit)
    } catch (error) {
      return { status: 'degraded', reasons: [`its health could not be read: ${messageOf(error)}`] }
    }
  }
}

/** Returns the options of a request that ends within `timeoutMs` from now. */
function limitOf(timeoutMs: number): () => { timeoutMs: number } {
  const endMs = nodeClock.monotonicMs() + timeoutMs
  return () => ({ timeoutMs: Math.max(1, Math.floor(endMs - nodeClock.monotonicMs())) })
}
