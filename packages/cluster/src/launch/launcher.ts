// The interface shared by the three ways to run nodes: inline, in worker threads, in processes.

import type { Network } from '@klamm/base/env'
import type { Broker } from '@klamm/broker'
import type { NodeReport } from '@klamm/node/metrics/node-report'
import type { NodeOptions, StopKind } from '@klamm/node/run/node-options'
import type { ExpiryClock } from '../faults/expiry-clock.ts'
import type { FaultQuestion, NodeFaultList } from '../faults/fault.ts'
import type { MovableClock } from '../faults/movable-clock.ts'
import type { InlineMemory } from './inline-memory.ts'

export type { StopKind }

export interface NodeEvents {
  /** Called when the node crashes, because of a disk failure or a bug. */
  readonly onFailure: (brokerId: number, error: Error) => void
  /** Receives each log entry as a line of JSON, if the node's `forwardsLog` option is set. */
  readonly onLog?: (line: string) => void
  /** Answers the node's question about one of its injected faults. Default: no. */
  readonly onFaultQuestion?: (question: FaultQuestion) => boolean
}

/** A running node. */
export interface NodeHandle {
  readonly brokerId: number
  /** The ports clients connect to, one for each listener, and then the schema registry's. */
  readonly ports: readonly number[]
  /** Resolves when the broker is ready to serve clients. */
  ready(): Promise<void>
  /** See `Broker.announceStop`. Omitted if `stop` takes effect at once. Never rejects. */
  announceStop?(how: StopKind): Promise<void>
  /** Transfers leaderships (unless the whole cluster stops), flushes and exits. */
  stop(how: StopKind): Promise<void>
  /** See `Broker.closeBackup`. Missing while the previous supervisor runs the node. */
  closeBackup?(
    step: 'closeClients' | 'upload',
  ): Promise<{ readonly problem: string | undefined } | undefined>
  /** Exits immediately, like kill -9, without leadership transfer or flush. */
  kill(): Promise<void>
  /**
   * Returns the node's current state and metrics. Rejects if the node has exited. If the node is
   * paused, waits until it resumes.
   */
  report(): Promise<NodeReport>
  /** Replaces the injected faults. Resolves when they are active. */
  setFaults(faults: NodeFaultList): Promise<void>
  /** Pauses the node, like a suspended machine. Throws ConfigError if it runs on this thread. */
  pause(): void
  resume(): void
}

/** What a test cluster needs to skip time, besides the brokers' clock. */
export interface InlineTime {
  readonly expiryClock: ExpiryClock
  /** The running brokers. */
  readonly brokers: ReadonlySet<Pick<Broker, 'replicaWork' | 'stableOffset' | 'timeSkipped'>>
}

export interface Launcher extends AsyncDisposable {
  /**
   * The network on which in-process clients connect to the brokers. A broker is addressed by its
   * id, as `{ kind: 'peer', brokerId }`, rather than by host and port.
   */
  readonly clients: Network
  /** The brokers' clock; set only if they run on this thread (inline mode). */
  readonly clock?: MovableClock
  /** The data of brokers without a directory; set only in inline mode. */
  readonly memory?: InlineMemory
  /** @private Set together with `clock`. */
  readonly time?: InlineTime
  /** Starts a node. Rejects with ConfigError for problems that the operator can fix. */
  launch(options: NodeOptions, events: NodeEvents): Promise<NodeHandle>
}
