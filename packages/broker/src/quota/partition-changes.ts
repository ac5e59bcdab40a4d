// Enforces the quota on how fast a client may create and delete partitions (KIP-599).

import type { ClientQuotaUsage } from './client-quota-usage.ts'

/**
 * Applies the controller mutation quota to one request. If the client's API version supports this
 * quota, a request that arrives while the quota is exceeded is rejected, and the client retries
 * later. An older client's request succeeds, and the client is throttled afterwards.
 */
export class PartitionChanges {
  readonly #account: ClientQuotaUsage | undefined
  readonly #mayRefuse: boolean
  #throttleTimeMs = 0

  /** `account` tracks the client's quota usage; it is undefined if no quota is set. */
  constructor(account: ClientQuotaUsage | undefined, mayRefuse: boolean) {
    this.#account = account
    this.#mayRefuse = mayRefuse
  }

  /**
   * Returns a function that the controller calls for each topic while it handles the request at
   * `nowMs`. The function takes the number of partitions to create or delete, and returns whether
   * the client's quota allows the change.
   */
  admitAt(nowMs: number): (partitionCount: number) => boolean {
    const account = this.#account
    if (account === undefined) return () => true
    return partitionCount => {
      const owedMs = account.mutationThrottleMs(nowMs)
      const isAdmitted = owedMs === 0 || !this.#mayRefuse
      if (isAdmitted) account.changed(partitionCount, nowMs)
      this.#throttleTimeMs = this.#mayRefuse ? owedMs : account.mutationThrottleMs(nowMs)
      return isAdmitted
    }
  }

  /** How long the client should back off, in ms. */
  get throttleTimeMs(): number {
    return this.#throttleTimeMs
  }
}
