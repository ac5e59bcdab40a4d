// Reports to the controller the replicas whose data this broker has lost (AssignReplicasToDirs,
// KIP-858). A report is retried until it succeeds, because until then the controller may treat
// those replicas as in sync.

import { oneUuid } from '@klamm/base'
import { TaskScope, TimeoutError } from '@klamm/base/env'
import { AssignReplicasToDirs, errorCodes, errorNameOf } from '@klamm/protocol'
import type { ReplicaId } from '../partition/replica-id.ts'
import type { IsrProposalsOptions } from './isr-proposals.ts'

export interface LossReportsOptions extends IsrProposalsOptions {
  /**
   * Checks that this broker's metadata is up to date. A result of true means that the broker knows
   * of every partition leadership that it lost before this call.
   */
  readonly isUpToDate: (signal: AbortSignal) => Promise<boolean>
}

/** The timeout of one attempt, in ms. */
const requestTimeoutMs = 5_000
/**
 * The retry backoff, in ms. The controller may reject a report because this broker has not
 * registered yet.
 */
const retryMs = 100

export class LossReports implements AsyncDisposable {
  readonly #options: LossReportsOptions
  readonly #scope: TaskScope

  constructor(options: LossReportsOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  /**
   * Reports that this broker has lost the data of `replicas`. Resolves once the controller has
   * recorded the loss in a way that survives a controller failover. Never settles if the broker
   * stops first.
   */
  report(replicas: readonly ReplicaId[]): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#scope.spawn('loss report', async signal => {
      while (!(await this.#tryReport(replicas, signal))) {
        await this.#options.clock.sleep(retryMs, signal)
      }
      // Wait for this broker's metadata to catch up. Suppose that the controller elects this broker
      // as a partition's leader, then receives the loss report and revokes the leadership. A broker
      // that has seen only the election would lead with an empty log. The followers would then
      // truncate their logs.
      while (!(await this.#options.isUpToDate(signal))) {
        await this.#options.clock.sleep(retryMs, signal)
      }
      resolve()
    })
    return promise
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  async #tryReport(replicas: readonly ReplicaId[], signal: AbortSignal): Promise<boolean> {
    const { brokerId, brokerEpoch, controller, log } = this.#options
    if (brokerEpoch() < 0) return false
    const request = {
      brokerId,
      brokerEpoch: brokerEpoch(),
      directories: [{ id: oneUuid, topics: topicsOf(replicas) }],
    }
    try {
      const { errorCode, directories } = await controller.request(
        AssignReplicasToDirs,
        0,
        request,
        { timeoutMs: requestTimeoutMs, signal, errorOf: answer => answer.errorCode },
      )
      const refused = directories
        .flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
        .find(partition => !isFinalErrorCode(partition.errorCode))
      if (errorCode === errorCodes.NONE && refused === undefined) return true
      const error = errorNameOf(errorCode || (refused?.errorCode ?? 0))
      log.warn('the controller rejected the report of lost replicas; retrying', { error })
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      log.warn('reporting lost replicas to the controller timed out; retrying')
    }
    return false
  }
}

/**
 * Whether the error code means that no retry is needed: the controller recorded the lost replica,
 * or the partition no longer exists.
 */
function isFinalErrorCode(errorCode: number): boolean {
  return (
    errorCode === errorCodes.NONE ||
    errorCode === errorCodes.UNKNOWN_TOPIC_ID ||
    errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  )
}

function topicsOf(replicas: readonly ReplicaId[]) {
  const byTopic = new Map<string, { partitionIndex: number }[]>()
  for (const { topicId, partitionIndex } of replicas) {
    const list = byTopic.get(topicId)
    if (list === undefined) byTopic.set(topicId, [{ partitionIndex }])
    else list.push({ partitionIndex })
  }
  return [...byTopic].map(([topicId, partitions]) => ({ topicId, partitions }))
}
