// Tells a disk that has moved to a new address from a copy of it (COPY-1,
// docs/internals/design/scaling.md#copied-disks).
//
// Both have the same bytes, with the addresses of the other brokers. But a copy in another
// environment has no other source for those: its `join` does not lead to them, nor theirs to it.
// So a broker whose address is not registered is accepted only at an address that it has been
// given.

import { type Address, addressText, type Clock, type Logger } from '@klamm/base/env'
import type { StoredBrokers } from '@klamm/broker'
import { peerAddressOf, type QuorumView, type Registration } from './guest-replies.ts'
import type { Greeting, LastRun, Refusal } from './handshake.ts'
import { copyWarningMs, stagingAdvice } from './same-id.ts'

export interface MovedDisksOptions {
  readonly brokerId: number
  readonly advertised: Address
  readonly clock: Clock
  readonly log: Logger
  /** Undefined until the broker is open. */
  readonly quorum: () => QuorumView | undefined
}

/** The times are monotonic. */
interface RefusedCaller {
  readonly brokerId: number
  readonly address: Address
  /** When the refusals in a row began, and the last one. */
  readonly firstMs: number
  lastMs: number
  /** When the registered broker with its id was last known to run, from `firstMs` on. */
  originalMs: number
  isReported: boolean
}

/** For how long an outdated disk waits for its original, which may be restarting, in ms. */
export const originalWaitMs = 20_000
/** A broker that has moved can be refused until its registration arrives. That is no news. */
const reportAfterMs = 5_000
const maxRefusedCallers = 100

export const refusalTexts: Readonly<Record<Refusal, string>> = {
  unlisted:
    "refuses this broker's address, because join (or voters) does not lead from one to the " +
    'other. If the data directory has moved, add a running instance to join; if it is a copy, ' +
    stagingAdvice,
  outdated:
    'knows a later run of this broker, so the data directory is a copy. It is accepted once the ' +
    `original has been down for ${originalWaitMs / 1_000} s`,
}

export class MovedDisks {
  readonly #options: MovedDisksOptions
  /** By id and address, oldest first. */
  readonly #callers = new Map<string, RefusedCaller>()
  #stored: StoredBrokers | undefined
  #lastRun: LastRun | undefined
  #ownRefusal: string | undefined

  constructor(options: MovedDisksOptions) {
    this.#options = options
  }

  /** Returns where the original and its peers would be, if this broker's address is new. */
  opened(stored: StoredBrokers): Address[] {
    const { brokerId, advertised } = this.#options
    const { brokers, cleanBrokerEpoch } = stored
    const own = brokers.get(brokerId)
    this.#stored = stored
    // The copy of a cluster of one has no peer to disturb.
    if (own === undefined || brokers.size === 1 || isAt(own, advertised)) return []
    this.#lastRun = {
      brokerEpoch: Math.max(own.epoch, cleanBrokerEpoch),
      isStopped: cleanBrokerEpoch >= 0 || own.inControlledShutdown,
    }
    return [...brokers.values()].flatMap(broker => peerAddressOf(broker) ?? [])
  }

  /** Set while this broker has a new address that is not registered. */
  get lastRun(): LastRun | undefined {
    const { brokerId, advertised } = this.#options
    if (isAt(this.#registration(brokerId), advertised)) this.#lastRun = undefined
    return this.#lastRun
  }

  /** Why the others do not accept this broker's new address. */
  get ownRefusal(): string | undefined {
    const hasController = (this.#options.quorum()?.controllerId ?? -1) !== -1
    return hasController ? undefined : this.lastRun && this.#ownRefusal
  }

  /** For health. */
  get warning(): string | undefined {
    const oldestMs = this.#options.clock.monotonicMs() - copyWarningMs
    for (const [key, caller] of this.#callers) {
      const isOver = isAt(this.#registration(caller.brokerId), caller.address)
      if (isOver || caller.lastMs < oldestMs) this.#callers.delete(key)
      else if (caller.isReported) return `${copyText} (${key})`
    }
    return this.ownRefusal
  }

  /** Notes another broker's reply. Returns the problem, if it has refused this one. */
  replied({ brokerId, address, refusal }: Greeting): string | undefined {
    if (refusal === undefined) return undefined
    this.#ownRefusal = `broker ${brokerId} at ${addressText(address)} ${refusalTexts[refusal]}`
    return this.#ownRefusal
  }

  /** Whether any broker has this address in the metadata. */
  isRegistered(address: Address): boolean {
    return [...this.#brokers.values()].some(broker => isAt(broker, address))
  }

  /** Whether the caller's id is registered with another address. */
  hasMoved({ brokerId, address }: Greeting): boolean {
    const registered = this.#registration(brokerId)
    return peerAddressOf(registered) !== undefined && !isAt(registered, address)
  }

  /** Decides on a caller of this cluster. */
  refusalOf(caller: Greeting): Refusal | undefined {
    const { brokerId, address, isUnlisted, isClient, lastRun } = caller
    // The clients of an instance go on after its broker has left the cluster.
    if (isClient) return isUnlisted && this.hasMoved(caller) ? 'unlisted' : undefined
    const registered = this.#registration(brokerId)
    if (isAt(registered, address) || this.#brokers.size === 0) return undefined
    if (!isUnlisted && !isOutdated(lastRun, registered)) return undefined
    const refused = this.#note(caller)
    if (isUnlisted) return 'unlisted'
    // Without a controller no broker is fenced, and the quorum may need this disk.
    const hasController = (this.#options.quorum()?.controllerId ?? -1) !== -1
    if (hasController && registered?.fenced === false) refused.originalMs = refused.lastMs
    return refused.lastMs < refused.originalMs + originalWaitMs ? 'outdated' : undefined
  }

  #note({ brokerId, address }: Greeting): RefusedCaller {
    const { clock, log } = this.#options
    const [key, nowMs] = [`broker ${brokerId} at ${addressText(address)}`, clock.monotonicMs()]
    const known = this.#callers.get(key)
    const caller =
      known !== undefined && nowMs < known.lastMs + originalWaitMs
        ? known
        : { brokerId, address, firstMs: nowMs, lastMs: nowMs, originalMs: nowMs, isReported: false }
    caller.lastMs = nowMs
    this.#callers.delete(key)
    const [oldest] = this.#callers.set(key, caller).keys()
    if (oldest !== undefined && this.#callers.size > maxRefusedCallers) this.#callers.delete(oldest)
    if (!caller.isReported && nowMs >= caller.firstMs + reportAfterMs) {
      caller.isReported = true
      log.warn(copyText, { brokerId, address: addressText(address) })
    }
    return caller
  }

  #registration(brokerId: number): Registration {
    return this.#brokers.get(brokerId)
  }

  /** After a start, the image is behind the disk until the quorum has a leader. */
  get #brokers(): StoredBrokers['brokers'] {
    const quorum = this.#options.quorum()
    const lastOffset = Math.min(this.#stored?.lastOffset ?? 0, quorum?.lastOffset ?? 0)
    if (quorum !== undefined && quorum.image.position.offset >= lastOffset) this.#stored = undefined
    return (this.#stored ?? quorum?.image.cluster)?.brokers ?? new Map()
  }
}

const copyText = 'an instance was refused, because its data directory may be a copy'

function isAt(broker: Registration, address: Address): boolean {
  const registered = peerAddressOf(broker)
  return registered !== undefined && addressText(registered) === addressText(address)
}

/** Whether the broker has restarted or shut down since the caller's disk was copied from it. */
function isOutdated(lastRun: LastRun | undefined, registered: Registration): boolean {
  if (lastRun === undefined || registered === undefined) return false
  if (lastRun.brokerEpoch !== registered.epoch) return lastRun.brokerEpoch < registered.epoch
  return registered.inControlledShutdown && !lastRun.isStopped
}
