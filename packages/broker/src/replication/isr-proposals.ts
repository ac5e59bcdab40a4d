// Sends the leaders' ISR proposals to the controller (AlterPartition, KIP-497). Proposals are
// batched, with one request in flight.

import { type Clock, type Logger, TaskScope, TimeoutError, type Timer } from '@klamm/base/env'
import {
  AlterPartition,
  type AlterPartitionResponse,
  errorCodes,
  errorNameOf,
} from '@klamm/protocol'
import type { ControllerChannel } from '../network/controller-channel.ts'
import type { IsrProposal } from '../partition/core/isr-state.ts'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { Partition } from '../partition/partition.ts'

export interface IsrProposalsOptions {
  readonly brokerId: number
  /** Returns this broker's epoch, or -1 if the broker is not registered yet. */
  readonly brokerEpoch: () => number
  readonly clock: Clock
  readonly log: Logger
  readonly controller: ControllerChannel
  readonly onFailure: (error: unknown) => void
}

/**
 * If an AlterPartition request gets no response within this time, it is unknown whether the
 * controller applied it, and the leader state machine decides what to do.
 */
const timeoutMs = 10_000
const version = 3

interface Pending {
  readonly partition: Partition
  readonly leader: PartitionLeader
  readonly proposal: IsrProposal
}

export class IsrProposals implements AsyncDisposable {
  readonly #options: IsrProposalsOptions
  readonly #scope: TaskScope
  readonly #delayed = new Set<Timer>()
  #sending: Timer | undefined
  /** One entry per partition: a newer proposal replaces an unsent one. */
  #queue = new Map<Partition, Pending>()
  #isSending = false

  constructor(options: IsrProposalsOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  propose(partition: Partition, leader: PartitionLeader, proposal: IsrProposal): void {
    if (this.#scope.signal.aborted) return
    if (proposal.delayMs === 0) {
      this.#enqueue({ partition, leader, proposal })
      return
    }
    const timer = this.#options.clock.setTimer(proposal.delayMs, () => {
      this.#delayed.delete(timer)
      this.#enqueue({ partition, leader, proposal })
    })
    this.#delayed.add(timer)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const timer of this.#delayed) timer.cancel()
    this.#delayed.clear()
    this.#sending?.cancel()
    await this.#scope[Symbol.asyncDispose]()
  }

  #enqueue(pending: Pending): void {
    const queued = this.#queue.get(pending.partition)
    // Keep the newer proposal: a retry of an older one may be queued after it.
    if (queued !== undefined && isNewer(queued.proposal, pending.proposal)) return
    this.#queue.set(pending.partition, pending)
    // Deferred, so that proposals made in the same tick share a request.
    this.#sending ??= this.#options.clock.setTimer(0, () => {
      this.#sending = undefined
      this.#send()
    })
  }

  #send(): void {
    if (this.#isSending || this.#queue.size === 0) return
    this.#isSending = true
    const batch = [...this.#queue.values()]
    this.#queue = new Map()
    this.#scope.spawn('ISR proposals', async signal => {
      try {
        await this.#exchange(batch, signal)
      } finally {
        this.#isSending = false
      }
      this.#send()
    })
  }

  async #exchange(batch: readonly Pending[], signal: AbortSignal): Promise<void> {
    const { controller, brokerId, brokerEpoch, log } = this.#options
    const request = { brokerId, brokerEpoch: brokerEpoch(), topics: topicsOf(batch) }
    try {
      const response = await controller.request(AlterPartition, version, request, {
        timeoutMs,
        signal,
        errorOf: ({ errorCode }) => errorCode,
      })
      this.#handleResponse(batch, response)
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      log.info('AlterPartition request to the controller timed out; retrying')
      for (const { partition, leader, proposal } of batch) {
        leader.isrProposalFailed('UNKNOWN', proposal)
        partition.performLeader(leader)
      }
    }
  }

  #handleResponse(batch: readonly Pending[], response: AlterPartitionResponse): void {
    for (const { partition, leader, proposal } of batch) {
      const answer = response.topics
        .find(({ topicId }) => topicId === partition.topicId)
        ?.partitions.find(({ partitionIndex }) => partitionIndex === partition.partitionIndex)
      const errorCode = response.errorCode || (answer?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR)
      if (errorCode !== errorCodes.NONE || answer === undefined) {
        leader.isrProposalFailed(errorNameOf(errorCode), proposal)
      } else {
        const { leaderEpoch, partitionEpoch, isr } = answer
        // Do not take a changed ISR from this response. Wait for the metadata log to deliver it,
        // because the log delivers earlier config changes first. Suppose that the controller used a
        // new min.insync.replicas that this leader has not seen. With the new ISR and the old
        // minimum, the leader could commit records that an ELR member lacks (invariant REP-7).
        if (partitionEpoch <= leader.partition.partitionEpoch) {
          leader.isrCommitted({ leaderEpoch, partitionEpoch, isr }, proposal)
        }
      }
      partition.performLeader(leader)
    }
  }
}

function isNewer(a: IsrProposal, b: IsrProposal): boolean {
  if (a.leaderEpoch !== b.leaderEpoch) return a.leaderEpoch > b.leaderEpoch
  return a.partitionEpoch > b.partitionEpoch
}

function topicsOf(batch: readonly Pending[]) {
  const byTopic = new Map<string, Pending[]>()
  for (const pending of batch) {
    const list = byTopic.get(pending.partition.topicId)
    if (list === undefined) byTopic.set(pending.partition.topicId, [pending])
    else list.push(pending)
  }
  return [...byTopic].map(([topicId, list]) => ({
    topicName: '',
    topicId,
    partitions: list.map(({ partition, proposal }) => ({
      partitionIndex: partition.partitionIndex,
      leaderEpoch: proposal.leaderEpoch,
      newIsr: proposal.isr.map(({ brokerId }) => brokerId),
      newIsrWithEpochs: proposal.isr,
      leaderRecoveryState: 0,
      partitionEpoch: proposal.partitionEpoch,
    })),
  }))
}
