// The protocol between the old and the new supervisor during a rolling upgrade. The running brokers
// are child processes of the old supervisor. So the new supervisor controls them by sending
// requests to the old supervisor, until it has replaced every broker process.
//
// The two supervisors run different releases. You may add to this protocol, but never change it.

import type { NodeHandle } from '@klamm/cluster/internal/launch/launcher'

/**
 * A command that the new supervisor asks the old one to run on one broker. `launch` restarts the
 * broker with its previous options.
 */
export type BrokerCommand =
  'launch' | Exclude<keyof NodeHandle, 'brokerId' | 'ports' | 'closeBackup' | 'announceStop'>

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
  /** The result of the command that the new supervisor sent in the `ask` message with this `id`. */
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
   * The new supervisor sends this when it has finished starting up. Without `error`, it is ready to
   * take over. With `error`, it has failed and will exit.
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
