// Lets an owner, such as an embedded cluster, track the clients that it creates. When the owner is
// closed, it closes the clients that are still open.

import type { Clock } from '@klamm/base/env'
import type { ClientCore } from './core.ts'
import { KafkaError } from './errors.ts'

/** @internal The owner's handle on a producer, consumer or admin client. */
export interface OwnedClient {
  /** Consumers are closed first, because their handlers may use the other clients. */
  readonly isConsumer: boolean
  /** @private Set for the consumers that a service's shutdown treats apart. */
  readonly kind?: 'worker' | 'outbox'
  /** This signal is aborted when the client has been closed, by its owner or by the application. */
  readonly closed: AbortSignal
  /**
   * Closes the client gracefully. Idempotent, and safe to call from one of the client's handlers.
   */
  close(timeoutMs: number): Promise<void>
  /** @private The timeout for `close` if the application gives none. Default: the owner's. */
  readonly defaultCloseMs?: number
  /**
   * @private How long `close` may continue after its timeout, in ms, to return unfinished work to
   * the brokers. The owner must not destroy the client earlier. Default: 0.
   */
  readonly closeOverrunMs?: number
  /** @private Whether it has stopped before a broker confirmed how some of its jobs ended. */
  readonly hasUnconfirmedResults?: () => boolean
  /** Closes the client's connections immediately. */
  destroy(): Promise<void>
}

/** @internal Closes the clients that it has adopted when it is closed itself. */
export interface ClientOwner {
  readonly isClosed: boolean
  /** @private A test cluster's clock, which its clients follow. */
  readonly clock?: Clock | undefined
  /** @private Set if its `Kafka` objects have the same options, and share connections. */
  readonly isShared?: boolean
  /** @private Set once its process has begun to shut down. */
  readonly isExiting?: boolean
  adopt(client: OwnedClient): void
}

/** Throws ERR_CLOSED if the owner is closed. */
export function requireOpenOwner(owner: ClientOwner | undefined): void {
  if (owner?.isClosed !== true) return
  const message = 'cannot create a client: its cluster was closed; start a new cluster'
  throw new KafkaError('ERR_CLOSED', message, { fatal: true })
}

/** Overrides how a client closes gracefully; by default it only closes its connections. */
export type Closing = Partial<Omit<OwnedClient, 'closed' | 'destroy'>>

export function ownedClient(core: ClientCore, closing: Closing = {}): OwnedClient {
  const destroy = (): Promise<void> => core[Symbol.asyncDispose]()
  return { isConsumer: false, closed: core.scope.signal, close: destroy, destroy, ...closing }
}
