// The messages exchanged between a broker's worker thread or child process and its parent.

import type { MessagePort } from 'node:worker_threads'
import type { BackupClosed, BackupCloseStep, LeftBehind } from '@klamm/broker'
import type { BackupCredentials } from '@klamm/node/config/backup-option'
import type { HostIds } from '@klamm/node/host/host-broker'
import type { NodeState } from '@klamm/node/metrics/health'
import type { NodeReport } from '@klamm/node/metrics/node-report'
import type { NodeOptions } from '@klamm/node/run/node-options'
import type { BrokerSettings } from '@klamm/node/settings/broker-settings'
import type { FaultQuestion, NodeFaultList } from '../faults/fault.ts'
import type { ExitState } from './exit-stop.ts'
import type { StopKind } from './launcher.ts'
import type { UnreadChars } from './log-backlog.ts'

/** The `workerData` of the thread of a broker that `startBroker` embeds in a service. */
export interface HostThreadData {
  readonly host: BrokerSettings
  readonly exitState: ExitState
  /** Whether the application has the option `beforeTakeOver`. */
  readonly asksBeforeTakeOver: boolean
  /** A copy of `HostBrokerOptions.declaredIn`. */
  readonly declaredIn: Set<string>
}

/** The `workerData` of a node's worker thread. */
export interface ThreadData {
  readonly options: NodeOptions
  /** The message port over which the parent routes this broker's inter-broker connections. */
  readonly peers: MessagePort
  /** The message port over which the parent routes connections from in-process clients. */
  readonly clients: MessagePort
}

/** The first message that the parent sends to a broker's process. */
export interface ProcessData {
  readonly options: NodeOptions
  /** The directory of the brokers' Unix sockets; see `broker-sockets.ts`. */
  readonly socketDirectory: string
}

export type ToNode =
  /** `handOverMs` replaces the usual time for `how`. */
  | { readonly kind: 'stop'; readonly how: StopKind; readonly handOverMs?: number }
  /** See `Broker.announceStop`. */
  | { readonly kind: 'announceStop'; readonly how: StopKind }
  /** Requests the node's current state and metrics. */
  | { readonly kind: 'report' }
  /**
   * Requests the state of a broker of `startBroker`. Unlike `report`, this is answered while the
   * broker is still waiting for the other voters.
   */
  | { readonly kind: 'state' }
  /** Asks a broker of `startBroker` to leave its cluster, and to give that up. */
  | { readonly kind: 'leave' }
  | { readonly kind: 'stopLeaving'; readonly reason: string }
  /** The parent's process exits: it reads no more messages, and waits on the `exitState`. */
  | { readonly kind: 'exit' }
  /** The result of `beforeTakeOver`. */
  | { readonly kind: 'takeOver'; readonly problem: string | undefined }
  /** The result of `backup.credentials`. */
  | { readonly kind: 'credentials'; readonly keys: BackupCredentials }
  | { readonly kind: 'credentials'; readonly problem: string }
  | { readonly kind: 'closeBackup'; readonly step: BackupCloseStep }
  /** Replaces the injected faults. */
  | { readonly kind: 'faults'; readonly faults: NodeFaultList }
  /** The response to `faultQuestion`. */
  | { readonly kind: 'faultAnswer'; readonly ticket: number; readonly isYes: boolean }

export type ToThread =
  | ToNode
  /**
   * Pauses the thread. The thread replies with `frozen`, and then blocks for as long as the shared
   * memory in `stillness` holds the value 1.
   */
  | { readonly kind: 'freeze'; readonly stillness: Int32Array }

/**
 * A message from a node to its parent. In a `notStarted` message, `operator` is true if the error
 * is a ConfigError, which the operator can fix.
 */
export type FromNode =
  | { readonly kind: 'started'; readonly ports: readonly number[] }
  | { readonly kind: 'notStarted'; readonly message: string; readonly operator: boolean }
  | { readonly kind: 'ready' }
  /** The ids of a broker of `startBroker`. Sent before `started` if they are known by then. */
  | { readonly kind: 'ids'; readonly ids: HostIds }
  /** The port of its schema registry. Sent before `ready`. */
  | { readonly kind: 'registryPort'; readonly port: number }
  /** See `Broker.onHandOverDue`. */
  | { readonly kind: 'handOverDue'; readonly isDue: boolean }
  /** See `HostBrokerOptions.declaredIn`. */
  | { readonly kind: 'usersApplied'; readonly clusterId: string }
  /** See `Quorum.onCutOff`. */
  | { readonly kind: 'cutOff'; readonly isCutOff: boolean }
  /**
   * One line of log output. `unread` counts the characters that the parent has not read yet. The
   * counter is in shared memory, so it is present only if the broker runs in a thread.
   */
  | { readonly kind: 'log'; readonly line: string; readonly unread?: UnreadChars }
  | { readonly kind: 'report'; readonly report: NodeReport }
  | { readonly kind: 'state'; readonly state: NodeState }
  /** The response to `leave`. `problem` says why the broker is still a member. */
  | { readonly kind: 'left'; readonly problem?: string }
  /** Asks the parent to call `backup.credentials`. */
  | { readonly kind: 'credentials' }
  /** Asks the parent to call `beforeTakeOver`. */
  | { readonly kind: 'takeOver' }
  /** The response to `closeBackup`. */
  | { readonly kind: 'backupClosed'; readonly result: BackupClosed | undefined }
  /** Acknowledges a `faults` message. */
  | { readonly kind: 'faulty' }
  | { readonly kind: 'faultQuestion'; readonly ticket: number; readonly question: FaultQuestion }
  | { readonly kind: 'failed'; readonly message: string }
  /** The response to `announceStop`. */
  | { readonly kind: 'stopAnnounced' }
  | { readonly kind: 'stopped'; readonly left?: LeftBehind }

export type FromThread = { readonly kind: 'frozen' }
