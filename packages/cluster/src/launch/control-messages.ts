// The messages between a node in its own thread or process and its parent.

import type { MessagePort } from 'node:worker_threads'
import type { NodeFaultList } from '../faults/fault.ts'
import type { NodeReport } from '../metrics/node-report.ts'
import type { NodeOptions } from '../node/node-options.ts'
import type { StopKind } from './launcher.ts'
import type { UnreadChars } from './log-backlog.ts'

/** The `workerData` of a node's worker thread. */
export interface ThreadData {
  readonly options: NodeOptions
  /** The message port to the parent's hub, which routes inter-broker connections. */
  readonly peers: MessagePort
  /** The message port to the parent's hub, which routes in-process client connections. */
  readonly clients: MessagePort
}

/** The first message that the parent sends to a broker's process. */
export interface ProcessData {
  readonly options: NodeOptions
  /** The directory of the brokers' Unix sockets; see `broker-sockets.ts`. */
  readonly socketDirectory: string
}

export type ToNode =
  | { readonly kind: 'stop'; readonly how: StopKind }
  /** Requests the node's current state and metrics. */
  | { readonly kind: 'report' }
  /** Replaces the injected faults. */
  | { readonly kind: 'faults'; readonly faults: NodeFaultList }

export type ToThread =
  | ToNode
  /** The thread replies `frozen` and blocks while the shared value is 1. */
  | { readonly kind: 'freeze'; readonly stillness: Int32Array }

/** `operator` marks an error that the operator can fix (a ConfigError). */
export type FromNode =
  | { readonly kind: 'started'; readonly ports: readonly number[] }
  | { readonly kind: 'notStarted'; readonly message: string; readonly operator: boolean }
  | { readonly kind: 'ready' }
  /** `unread` is in shared memory, so only a thread sends it, never a process. */
  | { readonly kind: 'log'; readonly line: string; readonly unread?: UnreadChars }
  | { readonly kind: 'report'; readonly report: NodeReport }
  /** Acknowledges a `faults` message. */
  | { readonly kind: 'faulty' }
  | { readonly kind: 'failed'; readonly message: string }
  | { readonly kind: 'stopped' }

export type FromThread = { readonly kind: 'frozen' }
