// The type of a fault, and the context that is passed to it.

import type { Random } from '@klamm/base'
import type { Kafka } from '@klamm/client'
import type { BrokerProcesses } from './broker-processes.ts'

export interface FaultContext {
  readonly brokers: BrokerProcesses
  readonly brokerId: number
  /** A client for the fault's own requests, separate from the load. */
  readonly kafka: Kafka
  readonly random: Random
  /** Resolves when every partition has acknowledged another write. */
  readonly waitForAcks: () => Promise<void>
  readonly sleep: (ms: number) => Promise<void>
  readonly pauseMs: number
}

/** A fault injection capability that a machine may lack. */
export type Capability = 'delay' | 'lose' | 'disk' | 'host'

export interface Fault {
  readonly name: string
  readonly description: string
  readonly needs?: Capability
  /** Injects the fault, and resolves after the fault has been removed. */
  readonly inject: (context: FaultContext) => Promise<void>
}
