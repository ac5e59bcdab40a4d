// A raw transactional producer that imitates the effects of network delays and process pauses: it
// writes while it aborts, writes after EndTxn, exceeds its timeout, and continues after being
// fenced. Under transactions v2 it also repeats requests of one transaction during the next. v1 is
// not safe against that (docs/internals/design/coordinators.md#verifying-transactional-writes), so
// a v1 producer starts a new epoch whenever a request may still be in flight.

import { Buffer } from 'node:buffer'
import { BatchBuilder, type ErrorName } from '@klamm/protocol'
import type { Ghost } from '../checkers/ghost.ts'
import { idHeader } from '../checkers/log-reading.ts'
import { demand } from '../violation.ts'
import { type Attempt, offsetMetadata, valueInMetadata } from './transaction-ghost.ts'
import {
  type Identity,
  type Place,
  TransactionRequests,
  type TransactionRequestsOptions,
} from './transaction-requests.ts'

/** Shared by the producers of one transactional id. */
export class SharedId {
  /** A logical clock, from which the values of the fields below are taken. */
  now = 0
  /** When the latest successful InitProducerId was first sent. Earlier producers are fenced. */
  fencedBefore = 0
  /** The offset in the latest transaction whose commit was confirmed. */
  committedOffset = -1
}

export interface RawTransactorOptions extends TransactionRequestsOptions {
  readonly name: string
  readonly ghost: Ghost
  readonly places: readonly Place[]
  readonly shared: SharedId
  readonly meanPauseMs: number
}

/** One request, which can be sent again. */
type Write = () => Promise<ErrorName>

const retriable: ReadonlySet<ErrorName> = new Set([
  'CONCURRENT_TRANSACTIONS',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'KAFKA_STORAGE_ERROR',
  'NETWORK_EXCEPTION',
  'NOT_COORDINATOR',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'NOT_LEADER_OR_FOLLOWER',
  'REQUEST_TIMED_OUT',
  'UNKNOWN_TOPIC_OR_PARTITION',
])
const maxTries = 6
const lastSteps = 6
const endings = ['commit', 'commit', 'commit', 'commit', 'abort', 'race', 'race', 'late'] as const
const chances = { offsets: 0.4, timeout: 0.04, repeat: 0.5, tombstone: 0.1 }
const keyCount = 6

export class RawTransactor {
  readonly failures: unknown[] = []
  readonly #options: RawTransactorOptions
  readonly #requests: TransactionRequests
  /** If undefined, the next transaction starts with InitProducerId. */
  #identity: Identity | undefined
  #initializedAt = 0
  readonly #sequences = new Map<Place, number>()
  /** The requests of the previous transaction. */
  #stale: Write[] = []
  #count = 0
  /** The number of transactions and InitProducerId attempts left before the producer stops. */
  #stepsLeft = Number.POSITIVE_INFINITY
  #loop: Promise<void> | undefined

  constructor(options: RawTransactorOptions) {
    this.#options = options
    this.#requests = new TransactionRequests(options)
  }

  /** Creates the coordinators' topics before the faults begin. */
  async prepare(): Promise<void> {
    await this.#requests.fetchOffset(this.#offsetPlace)
    while (this.#identity === undefined) await this.#init()
  }

  start(): void {
    this.#loop = this.#run().catch((error: unknown) => {
      this.failures.push(error)
    })
  }

  /** Stops after a few more steps in the healed cluster. May leave a transaction to time out. */
  async stop(): Promise<void> {
    this.#stepsLeft = lastSteps
    await this.#loop
    this.#requests.client.close()
  }

  async #run(): Promise<void> {
    const { env, random, meanPauseMs } = this.#options
    while (this.#stepsLeft > 0) {
      this.#stepsLeft -= 1
      // Often without a pause, so that a transaction begins before the previous one is complete.
      if (random.chance(0.5)) await env.clock.sleep(-Math.log(1 - random.float()) * 2 * meanPauseMs)
      if (this.#identity === undefined) await this.#init()
      else await this.#transact(this.#identity)
    }
  }

  async #init(): Promise<void> {
    const { shared } = this.#options
    const sentAt = ++shared.now
    const { error, ...identity } = await this.#requests.init()
    if (error !== 'NONE') return this.#requests.client.pause()
    shared.fencedBefore = Math.max(shared.fencedBefore, sentAt)
    this.#initializedAt = ++shared.now
    this.#identity = identity
    this.#sequences.clear()
  }

  async #transact(identity: Identity): Promise<void> {
    const { env, random, ghost, name, places, version, timeoutMs, shared } = this.#options
    const requests = this.#requests
    const { unansweredCount } = requests
    const attempt = ghost.transactions.begin(name)
    const targets = Array.from({ length: 1 + random.below(3) }, () => random.pick(places))
    const offset = random.chance(chances.offsets) ? ++shared.now : undefined
    const writes: Write[] = []
    let isWhole = true
    for (const place of offset === undefined ? targets : [...targets, undefined]) {
      isWhole = await this.#add(identity, place)
      if (!isWhole) break
      const write = this.#write(identity, attempt, place, offset)
      writes.push(write)
      isWhole = (await this.#retried(write)) === 'NONE'
      if (!isWhole) break
    }
    if (version === 2 && this.#stale.length > 0 && random.chance(chances.repeat)) {
      await random.pick(this.#stale)()
    }
    if (this.#stepsLeft === 0) return
    if (random.chance(chances.timeout))
      await env.clock.sleep(timeoutMs * (0.9 + 0.3 * random.float()))
    const ending = isWhole ? random.pick(endings) : 'abort'
    const isCommit = ending === 'commit'
    attempt.mayCommit = isCommit
    let next = identity
    const end: Write = async () => {
      const { error, ...bumped } = await requests.end(identity, isCommit)
      if (error === 'NONE' && version === 2) next = bumped
      return error
    }
    const extra =
      ending === 'race' || ending === 'late' ? await this.#extra(identity, attempt) : undefined
    const [error] = await Promise.all([this.#retried(end), ending === 'race' && extra?.()])
    if (ending === 'late') await env.clock.sleep(random.below(100)).then(extra)
    if (error === 'NONE') attempt.told = isCommit ? 'commit' : 'abort'
    if (attempt.told === 'commit' && offset !== undefined) await this.#checkOffset(offset)
    this.#stale = [...writes, end, end, ...(extra === undefined ? [] : [extra])]
    const isClean = isWhole && extra === undefined && requests.unansweredCount === unansweredCount
    this.#identity = error === 'NONE' && (version === 2 || isClean) ? next : undefined
    if (version === 2) this.#sequences.clear()
  }

  /** Under v1, adds a partition, or the group's offsets if `place` is undefined. */
  async #add(identity: Identity, place: Place | undefined): Promise<boolean> {
    if (this.#options.version === 2) return true
    const requests = this.#requests
    const add = () =>
      place === undefined ? requests.addOffsets(identity) : requests.addPartition(identity, place)
    return (await this.#retried(add)) === 'NONE'
  }

  /** A write that the producer does not wait for before it aborts. */
  async #extra(identity: Identity, attempt: Attempt): Promise<Write> {
    const { random, places, shared } = this.#options
    const place = random.chance(chances.offsets) ? undefined : random.pick(places)
    if (random.chance(0.8)) await this.#add(identity, place)
    return this.#write(identity, attempt, place, ++shared.now)
  }

  /** Builds a write of one record or, if `place` is undefined, a commit of `offset`. */
  #write(identity: Identity, attempt: Attempt, place: Place | undefined, offset = -1): Write {
    const { ghost, name, shared } = this.#options
    const order = ++this.#count
    const value = `${attempt.name}/${order}`
    ghost.transactions.sent(attempt, value, { isFenced: this.#initializedAt < shared.fencedBefore })
    let send: Write
    if (place === undefined) {
      const metadata = offsetMetadata(value)
      send = () => this.#requests.commitOffset(identity, this.#offsetPlace, offset, metadata)
    } else {
      ghost.sent({
        value,
        topicId: place.topicId,
        partitionIndex: place.partition,
        producer: name,
        order,
      })
      const batch = this.#batch(identity, place, value)
      send = () => this.#requests.produce(place, batch)
    }
    return async () => {
      const error = await send()
      if (error === 'NONE') attempt.acked.push(value)
      return error
    }
  }

  #batch(identity: Identity, place: Place, value: string): Uint8Array {
    const { env, random } = this.#options
    const baseSequence = this.#sequences.get(place) ?? 0
    this.#sequences.set(place, baseSequence + 1)
    const builder = new BatchBuilder()
    const isTombstone = place.mayDelete && random.chance(chances.tombstone)
    builder.append({
      key: Buffer.from(`${random.below(keyCount)}`),
      value: isTombstone ? null : Buffer.from(value),
      headers: isTombstone ? [{ key: idHeader, value: Buffer.from(value) }] : [],
      timestamp: env.clock.wallMs(),
    })
    return builder.build({ ...identity, baseSequence, isTransactional: true })
  }

  /** After a commit, a stable OffsetFetch returns this offset or a later one (KIP-447). */
  async #checkOffset(offset: number): Promise<void> {
    const { ghost, shared } = this.#options
    shared.committedOffset = Math.max(shared.committedOffset, offset)
    const least = shared.committedOffset
    const found = await this.#requests.fetchOffset(this.#offsetPlace)
    if (found === undefined) return
    demand('TXN-1', found.committedOffset >= least, () => {
      return `OffsetFetch returned ${found.committedOffset} after ${least} was committed`
    })
    ghost.transactions.served(valueInMetadata(found.metadata) ?? '')
  }

  get #offsetPlace(): Place {
    return this.#options.places[0] as Place
  }

  async #retried(write: Write): Promise<ErrorName> {
    for (let tries = 1; ; tries++) {
      const error = await write()
      if (!retriable.has(error) || tries === maxTries) return error
      await this.#requests.client.pause()
    }
  }
}
