// Which quota holds for which client, and what is left of it (KIP-13, KIP-55, KIP-124,
// KIP-599).

import { ClientAccount } from './client-account.ts'
import { TokenBucket } from './token-bucket.ts'

/** A part of an entity: a name, null for the default, undefined when the part is left out. */
export type EntityName = string | null | undefined

/** What was set for exactly this entity. */
export type LimitsOf = (user: EntityName, clientId: EntityName) => ReadonlyMap<string, number>

/** Bytes a second that all clients together may send and get; undefined: as many as they like. */
export interface TotalRates {
  readonly produced: number | undefined
  readonly fetched: number | undefined
}

interface User {
  readonly name: string
  readonly alias: string | undefined
}

/** Clients and quotas that are remembered; beyond that, those not in use are forgotten. */
export const maxRemembered = 10_000

const noTotals = { produced: undefined, fetched: undefined }
const noLimits: LimitsOf = () => new Map()

/**
 * Always true: clients that share a quota share its bucket, also when the quota is changed.
 */
export class ClientQuotas {
  readonly #windowSeconds: number
  readonly #mutationWindowSeconds: number
  /** Undefined while nobody has a quota: then nothing is looked up. */
  #limitsOf: LimitsOf | undefined
  /** By user and client id: what was found out since the quotas were changed last. */
  readonly #accounts = new Map<string, Map<string, ClientAccount>>()
  #accountCount = 0
  /** By whom they are shared by. */
  readonly #buckets = new Map<string, TokenBucket>()

  #totals: { readonly [K in keyof TotalRates]: TokenBucket | undefined } = noTotals

  /** What a rate allows in its window may be used at once. */
  constructor(windowSeconds: number, mutationWindowSeconds = windowSeconds) {
    this.#mutationWindowSeconds = mutationWindowSeconds
    this.#windowSeconds = windowSeconds
  }

  /** These hold from now on, besides what each client has. */
  limitAll({ produced, fetched }: TotalRates, nowMs: number): void {
    const bucket = (known: TokenBucket | undefined, rate: number | undefined) => {
      if (rate === undefined) return undefined
      known?.change(rate, nowMs)
      return known ?? new TokenBucket(rate, this.#windowSeconds, nowMs)
    }
    this.#totals = {
      produced: bucket(this.#totals.produced, produced),
      fetched: bucket(this.#totals.fetched, fetched),
    }
    this.#forgetAccounts()
  }

  /** The quotas are others from now on; undefined: there are none. */
  update(limitsOf: LimitsOf | undefined): void {
    this.#limitsOf = limitsOf
    this.#forgetAccounts()
    if (limitsOf === undefined) this.#buckets.clear()
  }

  /** Whether there is anything to hold clients to. */
  get isNeeded(): boolean {
    const { produced, fetched } = this.#totals
    return this.#limitsOf !== undefined || produced !== undefined || fetched !== undefined
  }

  /** Clients and buckets, whichever are more. */
  get size(): number {
    return Math.max(this.#accountCount, this.#buckets.size)
  }

  /** Undefined when there is nothing to hold clients to. `alias` is a second name of the user. */
  accountOf(
    name: string,
    clientId: string,
    nowMs: number,
    alias?: string,
  ): ClientAccount | undefined {
    if (!this.isNeeded) return undefined
    const known = this.#accounts.get(keyOf(name, alias))?.get(clientId)
    return known ?? this.#open(this.#limitsOf ?? noLimits, { name, alias }, clientId, nowMs)
  }

  #open(limitsOf: LimitsOf, user: User, clientId: string, nowMs: number): ClientAccount {
    if (this.#accountCount >= maxRemembered) this.#makeRoom(nowMs)
    const bucket = (key: string, unitsPerSecond = 1) =>
      this.#bucket(limitsOf, key, unitsPerSecond, user, clientId, nowMs)
    const account = new ClientAccount({
      produced: present([bucket('producer_byte_rate'), this.#totals.produced]),
      fetched: present([bucket('consumer_byte_rate'), this.#totals.fetched]),
      // One percent of a second are 10 ms.
      workedMs: bucket('request_percentage', 10),
      changed: bucket('controller_mutation_rate'),
      // Responses carry it as an int32.
      maxThrottleMs: Math.min(this.#windowSeconds * 1_000, 2 ** 31 - 1),
    })
    const userKey = keyOf(user.name, user.alias)
    let ofUser = this.#accounts.get(userKey)
    if (ofUser === undefined) {
      ofUser = new Map()
      this.#accounts.set(userKey, ofUser)
    }
    ofUser.set(clientId, account)
    this.#accountCount += 1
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
      // A quota for users is one for all clients of a user, be it the default of all users.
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

  #makeRoom(nowMs: number): void {
    this.#forgetAccounts()
    for (const [id, bucket] of this.#buckets) if (bucket.isUnused(nowMs)) this.#buckets.delete(id)
    // Somebody makes up client ids: to remember what each of them owes would help nobody.
    if (this.#buckets.size >= maxRemembered) this.#buckets.clear()
  }

  #forgetAccounts(): void {
    this.#accounts.clear()
    this.#accountCount = 0
  }
}

function keyOf(name: string, alias: string | undefined): string {
  return alias === undefined ? name : `${name}\0${alias}`
}

function present(buckets: readonly (TokenBucket | undefined)[]): readonly TokenBucket[] {
  return buckets.filter(bucket => bucket !== undefined)
}

/** Whose quota may hold for a client; the first that has one wins (KIP-55). */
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
