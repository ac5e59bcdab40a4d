// The queues that a relay adds jobs to. Each is opened when its first row is found.

import type { NewJob } from '@klamm/protocol/jobs'
import type { ClientOwner } from '../../client-owner.ts'
import type { AnyStore } from '../adding/store-host.ts'
import { hasCode } from '../errors/errors.ts'

/** The errors that are about one job, and not about its queue. */
const refusals = ['ERR_INVALID_ARGUMENT', 'MESSAGE_TOO_LARGE'] as const

export interface Target {
  /** Throws unless the queue is a job store. */
  store(): AnyStore
  close(): Promise<void>
}

export interface TargetQueues {
  readonly owner: ClientOwner | undefined
  openTarget(name: string, signal: AbortSignal): Promise<Target>
}

export class Targets {
  readonly #queues: TargetQueues
  readonly #open = new Map<string, Target>()
  readonly #closed: AbortSignal

  /** `queues` must not be shared with the application, whose flows would use their serdes. */
  constructor(queues: TargetQueues, closed: AbortSignal) {
    this.#queues = queues
    this.#closed = closed
  }

  /**
   * Adds jobs in order, one call at a time for each queue. The result has the error of each job
   * that was refused. Rejects if the queue is not available; any of the jobs may then be added.
   */
  async add(name: string, jobs: readonly NewJob[]): Promise<(Error | undefined)[]> {
    const queue = this.#open.get(name) ?? (await this.#queues.openTarget(name, this.#closed))
    this.#open.set(name, queue)
    try {
      this.#closed.throwIfAborted()
      const { adder } = queue.store()
      const results = await Promise.allSettled(jobs.map(job => adder.send([job])))
      return results.map(result => {
        if (result.status === 'fulfilled') return undefined
        if (hasCode(result.reason, ...refusals)) return result.reason
        throw result.reason
      })
    } catch (error) {
      // The queue may have been deleted, or be migrated before the next attempt.
      this.#open.delete(name)
      await queue.close()
      throw error
    }
  }

  /** Call when `closed` has aborted. */
  async close(): Promise<void> {
    await Promise.all([...this.#open.values()].map(queue => queue.close()))
  }
}
