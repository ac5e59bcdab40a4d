// Fault injection, on a development cluster only: see `Session.canInjectFaults`.

import type { ChartEvent } from './overview.ts'

/** GET /api/v1/faults */
export interface Faults {
  readonly brokers: readonly FaultyBroker[]
  /** The last 100 injected faults, oldest first. */
  readonly events: readonly ChartEvent[]
}

export interface FaultyBroker {
  readonly brokerId: number
  readonly state: 'running' | 'paused' | 'down'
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

/** POST /api/v1/faults. Responds with the new `Faults`. */
export interface FaultRequest {
  readonly action: FaultAction
  readonly brokerId: number
}
