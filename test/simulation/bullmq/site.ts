// What the actors of one run share.

import type { Random } from '@klamm/base'
import { KafkaError } from '@klamm/client'
import type { History } from './history.ts'
import type { Plan } from './plans.ts'
import type { Scenario } from './scenario.ts'

export interface Site {
  readonly scenario: Scenario
  readonly random: Random
  readonly plans: Map<string, Plan>
  /** The history of a queue, up to the last commit. */
  readonly history: (queue: string) => History
  /** Runs work whose failure fails the run. */
  readonly spawn: (work: Promise<unknown>) => void
  /** Set when the faults have ended. Nothing is added, and no worker hangs or closes. */
  isCalm: boolean
  tokenCount: number
  onAcknowledged: (() => void) | undefined
}

/** An error that BullMQ takes for a lost connection, or one that faults can cause. */
export function isOutage(error: unknown): boolean {
  if (KafkaError.is(error))
    return error.retriable || error.mayBeStored || error.code === 'ERR_CLOSED'
  const { code, message, cause } = error as Error & { code?: unknown }
  return code === 'ECONNREFUSED' ? isOutage(cause) : message === 'Connection is closed.'
}

/** Resolves with undefined after an outage, or after an error with one of BullMQ's `codes`. */
export async function tolerating<T>(call: Promise<T>, ...codes: number[]): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (isOutage(error) || codes.includes((error as { code: number }).code)) return undefined
    throw error
  }
}
