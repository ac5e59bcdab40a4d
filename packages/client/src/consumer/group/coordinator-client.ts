// Sends a group member's requests to its coordinator, finding the coordinator first if needed, and
// turns failures into a `GroupError` that a membership state machine can handle.

import type { ErrorName } from '@klamm/protocol/errors'
import type { ClientCore } from '../../core.ts'
import { KafkaError, type KafkaErrorCode } from '../../errors.ts'
import { LastingProblem } from '../../lasting-problem.ts'
import type { GroupError, GroupFailure } from './core/error-actions.ts'

/**
 * Timeout for finding the coordinator when leaving the group, in ms. It can be short: if leaving
 * fails, the member's session expires anyway.
 */
export const leaveTimeoutMs = 1_000

/** Converts a `GroupError` into the code of the KafkaError with which the member fails. */
export function codeOf(error: GroupError): KafkaErrorCode {
  if (error === 'LOST') return 'ERR_CONNECTION'
  return error === 'UNSUPPORTED_VERSION' ? 'ERR_UNSUPPORTED_VERSION' : error
}

export class CoordinatorClient {
  readonly problem: LastingProblem
  readonly #core: ClientCore
  readonly #groupId: string
  #cause: unknown

  constructor(core: ClientCore, groupId: string) {
    this.#core = core
    this.#groupId = groupId
    this.problem = new LastingProblem(core.env, `membership in group ${groupId}`)
  }

  /**
   * The last non-retriable error that arose in the client rather than at a broker. `send` returns
   * only a generic error code for such an error. If that code ends the consumer's group membership,
   * this error explains what really happened.
   */
  get cause(): unknown {
    return this.#cause
  }

  /**
   * Finds the coordinator and calls `request` with its broker id. Returns the result of `request`,
   * an error code, or `LOST` if no response arrived. `timeoutMs` limits only the time to find the
   * coordinator.
   */
  async send<T>(
    signal: AbortSignal,
    request: (brokerId: number) => Promise<T>,
    timeoutMs?: number,
  ): Promise<T | GroupFailure> {
    try {
      const options = { signal, timeoutMs }
      const brokerId = await this.#core.coordinators.find('group', this.#groupId, options)
      const result = await request(brokerId)
      this.problem.answered(errorIn(result))
      return result
    } catch (error) {
      if (signal.aborted) throw error
      if (!KafkaError.is(error)) throw error
      this.problem.failed(error)
      // An error with an `errno` came from a FindCoordinator response. Return its code as if the
      // group request itself had failed with it.
      if (error.errno !== undefined) return error.code as GroupFailure
      if (error.retriable) return 'LOST'
      this.#cause = error
      // Choose the error code by how the group member should react. A malformed response may just
      // have been corrupted in transit, so return UNKNOWN_SERVER_ERROR, which makes the member
      // retry. Any other error is permanent, so return UNSUPPORTED_VERSION, which is fatal.
      return error.code === 'ERR_PROTOCOL' ? 'UNKNOWN_SERVER_ERROR' : 'UNSUPPORTED_VERSION'
    }
  }
}

/** A request's result is an error code, or may have one. Being told to join is no failure. */
function errorIn(result: unknown): ErrorName {
  const error = typeof result === 'string' ? result : (Object(result).error ?? 'NONE')
  return error === 'REBALANCE_IN_PROGRESS' ? 'NONE' : error
}
