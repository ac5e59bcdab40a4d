// Fault injection, on a development cluster only: see `Session.canInjectFaults`.

import type { ChartEvent } from './overview.ts'

/** GET /api/v1/faults */
export interface Faults {
  readonly brokers: readonly FaultyBroker[]
  /** The last 100 injected faults, oldest first. */
  readonly events: readonly ChartEvent[]
}

/** GET /api/v1/faults/leaders: the last 100 changes that its requests have seen, newest first. */
export interface LeaderChanges {
  /** Such as `orders-0: 2 → 3`. Internal topics are left out. */
  readonly changes: readonly string[]
}

export interface FaultyBroker {
  readonly brokerId: number
  readonly state: 'running' | 'starting' | 'paused' | 'down'
  /** Whether the broker is cut off from the other brokers. Clients can still reach it. */
  readonly isIsolated: boolean
  /**
   * The actions that are possible now. Brokers that run on the application's own thread (inline
   * mode) cannot be paused.
   */
  readonly actions: readonly FaultAction[]
}

/** `heal` undoes `isolate`: it reconnects the broker to the other brokers. */
export type FaultAction = 'kill' | 'restart' | 'pause' | 'resume' | 'isolate' | 'heal'

/** POST /api/v1/faults. Responds with `Injected`. */
export interface FaultRequest {
  readonly action: FaultAction
  readonly brokerId: number
}

export interface Injected extends Faults {
  /** False if the action is still in progress. */
  readonly isDone: boolean
}
