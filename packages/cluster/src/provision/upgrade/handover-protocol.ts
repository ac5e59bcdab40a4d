// The protocol between the old and the new supervisor during a rolling upgrade. The old supervisor
// keeps the brokers that it started, and executes the new supervisor's requests until all of those
// brokers have restarted. The two supervisors run different releases, so this protocol may only be
// extended, never changed.

import type { NodeHandle } from '../../launch/launcher.ts'

/**
 * A command that the new supervisor asks the old one to run on one broker. `launch` restarts the
 * broker with its previous options.
 */
export type BrokerCommand = 'launch' | Exclude<keyof NodeHandle, 'brokerId' | 'ports'>

/** A running broker that the old supervisor hands over to the new one. */
export interface HandedOverBroker {
  readonly brokerId: number
  readonly ports: readonly number[]
  /** The static configs that the broker was started with. */
  readonly revision: Readonly<Record<string, string>>
}

/**
 * The state that the old supervisor hands over to the new one. It is sent once the old supervisor
 * has released its locks and its metrics port.
 */
export interface HandoverState {
  /** The directory of the inter-broker sockets. */
  readonly socketDirectory: string
  readonly brokers: readonly HandedOverBroker[]
}

export type FromOld =
  | { readonly kind: 'heritage'; readonly heritage: HandoverState }
  /** The response to an `ask` message (a request for one broker): either `value` or `error`. */
  | {
      readonly kind: 'answer'
      readonly id: number
      readonly value?: unknown
      readonly error?: string
    }
  /** A broker crashed. The old supervisor does not restart it. */
  | { readonly kind: 'broke'; readonly brokerId: number; readonly error: string }

export type FromNew =
  /**
   * Reports that the new supervisor can take over. If `error` is set, the new supervisor cannot
   * take over and will exit.
   */
  | { readonly kind: 'ready'; readonly error?: string }
  | {
      readonly kind: 'ask'
      readonly id: number
      readonly brokerId: number
      readonly wish: BrokerCommand
      readonly argument?: unknown
    }

/** A message channel between two processes. Each side is notified when the other disconnects. */
export interface Channel<Outgoing, Incoming> {
  send(message: Outgoing): void
  /** Call once, before any other method. */
  listen(onMessage: (message: Incoming) => void, onEnd: () => void): void
  end(): void
}
