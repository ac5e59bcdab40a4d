// Resolves which quotas apply to a client and tracks their usage (KIP-13, KIP-55, KIP-124,
// KIP-599).

import { ClientQuotaUsage } from './client-quota-usage.ts'
import { TokenBucket } from './token-bucket.ts'

/**
 * The user or client id of a quota entity: a name, null for the default, or undefined if the entity
 * has no such part.
 */
export type EntityName = string | null | undefined

/** Returns the quotas set on exactly this entity. */
export type LimitsOf = (user: EntityName, clientId: EntityName) => ReadonlyMap<string, number>

/** Bytes per second that all clients together may produce and fetch; undefined means unlimited. */
export interface TotalRates {
  readonly produced: number | undefined
  readonly fetched: number | undefined
}

interface User {
  readonly name: string
  readonly alias: string | undefined
}

/**
 * The maximum number of tracked clients, and of token buckets. When it is reached, the cache of
 * clients is cleared and unused buckets are evicted.
 */
export const maxTracked = 10_000

const noTotals = { produced: undefined, fetched: undefined }
const noLimits: LimitsOf = () => new Map()

/** Invariant: clients that share a quota share its bucket, even after the quota changes. */
export class ClientQuotas {
  readonly #windowSeconds: number
  readonly #mutationWindowSeconds: number
  /** Undefined while no quotas are set, which skips all lookups. */
  #limitsOf: LimitsOf | undefined
  /** Each client's quota usage, by user and then by client id. Cleared when the quotas change. */
  readonly #usages = new Map<string, Map<string, ClientQuotaUsage>>()
  #usageCount = 0
  /** The token buckets. A map key consists of a quota's name, a user and a client id. */
  readonly #buckets = new Map<string, TokenBucket>()

  #totals: { readonly [K in keyof TotalRates]: TokenBucket | undefined } = noTotals

  /** A client may use the quota of a whole window (`windowSeconds`) in one burst. */
  constructor(windowSeconds: number, mutationWindowSeconds = windowSeconds) {
    this.#mutationWindowSeconds = mutationWindowSeconds
    this.#windowSeconds = windowSeconds
  }

  /** Sets the broker-wide rates, which apply in addition to per-client quotas. */
  setTotalRates({ produced, fetched }: TotalRates, nowMs: number): void {
    const bucket = (known: TokenBucket | undefined, rate: number | undefined) => {
      if (rate === undefined) return undefined
      known?.change(rate, nowMs)
      return known ?? new TokenBucket(rate, this.#windowSeconds, nowMs)
    }
    this.#totals = {
      produced: bucket(this.#totals.produced, produced),
      fetched: bucket(this.#totals.fetched, fetched),
    }
    this.#clearUsages()
  }

  /** Replaces the quotas; undefined means that none are set. */
  update(limitsOf: LimitsOf | undefined): void {
    this.#limitsOf = limitsOf
    this.#clearUsages()
    if (limitsOf === undefined) this.#buckets.clear()
  }

  /** Whether any quota is set. */
  get hasQuotas(): boolean {
    const { produced, fetched } = this.#totals
    return this.#limitsOf !== undefined || produced !== undefined || fetched !== undefined
  }

  /** The number of tracked clients or of token buckets, whichever is larger. */
  get size(): number {
    return Math.max(this.#usageCount, this.#buckets.size)
  }

  /**
   * Returns the object that tracks this client's quota usage, or undefined if no quota is set.
   * `alias` is a second name of the user, which quotas also match (see `UserNames`).
   */
  usageOf(
    name: string,
    clientId: string,
    nowMs: number,
    alias?: string,
  ): ClientQuotaUsage | undefined {
    if (!this.hasQuotas) return undefined
    const known = this.#usages.get(keyOf(name, alias))?.get(clientId)
    return known ?? this.#createUsage(this.#limitsOf ?? noLimits, { name, alias }, clientId, nowMs)
  }

  #createUsage(limitsOf: LimitsOf, user: User, clientId: string, nowMs: number): ClientQuotaUsage {
    if (this.#usageCount >= maxTracked) this.#evict(nowMs)
    const bucket = (key: string, unitsPerSecond = 1) =>
      this.#bucket(limitsOf, key, unitsPerSecond, user, clientId, nowMs)
    const account = new ClientQuotaUsage({
      produced: present([bucket('producer_byte_rate'), this.#totals.produced]),
      fetched: present([bucket('consumer_byte_rate'), this.#totals.fetched]),
      // The limit is a percentage of the time. One percent allows 10 ms of work per second.
      requestTimeMs: bucket('request_percentage', 10),
      changed: bucket('controller_mutation_rate'),
      // Responses carry the throttle time as an int32.
      maxThrottleMs: Math.min(this.#windowSeconds * 1_000, 2 ** 31 - 1),
    })
    const userKey = keyOf(user.name, user.alias)
    const ofUser = this.#usages.getOrInsertComputed(userKey, () => new Map())
    ofUser.set(clientId, account)
    this.#usageCount += 1
    return account
  }

  #bucket(
    limitsOf: LimitsOf,
    key: string,
    unitsPerSecond: number,
    user: User,
    clientId: string,
    nowMs: number,
  ): TokenBucket | undefined {
    for (const [ofUser, ofClient] of entitiesFor(user, clientId)) {
      const limit = limitsOf(ofUser, ofClient).get(key)
      if (limit === undefined) continue
      // A user quota, including the default one, is shared by all clients of that user.
      const sharers = [
        ofUser === null ? user.name : ofUser,
        ofClient === undefined ? undefined : clientId,
      ]
      const id = JSON.stringify([key, ...sharers.map(name => name ?? null)])
      const rate = limit * unitsPerSecond
      const known = this.#buckets.get(id)
      known?.change(rate, nowMs)
      const isMutations = key === 'controller_mutation_rate'
      const windowSeconds = isMutations ? this.#mutationWindowSeconds : this.#windowSeconds
      const bucket = known ?? new TokenBucket(rate, windowSeconds, nowMs)
      this.#buckets.set(id, bucket)
      return bucket
    }
    return undefined
  }

  #evict(nowMs: number): void {
    this.#clearUsages()
    for (const [id, bucket] of this.#buckets) if (bucket.isUnused(nowMs)) this.#buckets.delete(id)
    // If the map is still full, a client is probably inventing client ids, so drop all buckets.
    if (this.#buckets.size >= maxTracked) this.#buckets.clear()
  }

  #clearUsages(): void {
    this.#usages.clear()
    this.#usageCount = 0
  }
}

function keyOf(name: string, alias: string | undefined): string {
  return alias === undefined ? name : `${name}\0${alias}`
}

function present(buckets: readonly (TokenBucket | undefined)[]): readonly TokenBucket[] {
  return buckets.filter(bucket => bucket !== undefined)
}

/** The entities whose quota may apply to a client, in order of precedence (KIP-55). */
function entitiesFor(
  { name, alias }: User,
  clientId: string,
): readonly (readonly [EntityName, EntityName])[] {
  const names = alias === undefined ? [name] : [name, alias]
  return [
    ...[clientId, null, undefined].flatMap(client => names.map(user => [user, client] as const)),
    [null, clientId],
    [null, null],
    [null, undefined],
    [undefined, clientId],
    [undefined, null],
  ]
}
