// The leader's view of a partition's ISR: the state committed by the controller, and the pending
// proposal, which may or may not have been committed.

import { assert } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'

/** The state of a partition that the controller has committed. */
export interface PartitionState {
  readonly leaderEpoch: number
  /** Incremented on every change to the partition. */
  readonly partitionEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

/**
 * A proposed ISR change, which the caller must send to the controller as an AlterPartition request.
 * Report the result via `isrCommitted` or `isrProposalFailed` of `PartitionLeader`.
 */
export interface IsrProposal {
  readonly kind: 'proposeIsr'
  readonly isr: readonly IsrMember[]
  readonly leaderEpoch: number
  /** The partition epoch that the proposal is based on. */
  readonly partitionEpoch: number
  /** Delay before sending: 0 except for a retry. */
  readonly delayMs: number
}

export interface IsrMember {
  readonly brokerId: number
  /**
   * The member's broker epoch at the time when the leader saw it in sync, or -1 if the member has
   * not fetched yet.
   */
  readonly brokerEpoch: number
}

/** The controller's response to an accepted proposal. */
export type CommittedIsr = Pick<PartitionState, 'leaderEpoch' | 'partitionEpoch' | 'isr'>

/** `UNKNOWN` means no response: a timeout or a lost connection. */
export type ProposalError = ErrorName | 'UNKNOWN'

const firstRetryDelayMs = 50
const maxRetryDelayMs = 1000

/**
 * Errors that prove that the proposed ISR change has not taken effect. The controller's partition
 * state is still the one that the proposal was based on, so no earlier attempt succeeded either.
 * The maximal ISR includes the members that a pending proposal would add. Only after one of these
 * errors may the leader withdraw the proposal and remove those members from the maximal ISR.
 */
const notAppliedErrors: ReadonlySet<ProposalError> = new Set([
  'INELIGIBLE_REPLICA',
  'OPERATION_NOT_ATTEMPTED',
])

/**
 * Errors that mean that the controller's partition state differs from the one that the proposal was
 * based on. The controller's state may be the result of this very proposal, committed by an attempt
 * whose response was lost. The next metadata update shows whether it was.
 */
const staleStateErrors: ReadonlySet<ProposalError> = new Set([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'FENCED_LEADER_EPOCH',
  'INVALID_UPDATE_VERSION',
  'INVALID_REQUEST',
  'NEW_LEADER_ELECTED',
])

/**
 * Invariants: at most one proposal is pending; the maximal ISR is the union of the committed and
 * the pending ISR; partition epochs never decrease.
 */
export class IsrState {
  #committed: PartitionState
  #pending: IsrProposal | undefined
  #maximal: readonly number[]

  constructor(committed: PartitionState) {
    this.#committed = committed
    this.#maximal = committed.isr
  }

  get committed(): PartitionState {
    return this.#committed
  }

  get pending(): IsrProposal | undefined {
    return this.#pending
  }

  get maximal(): readonly number[] {
    return this.#maximal
  }

  proposed(proposal: IsrProposal): void {
    assert(this.#pending === undefined, 'only one ISR proposal may be pending')
    assert(
      proposal.partitionEpoch === this.#committed.partitionEpoch,
      'an ISR proposal must be based on the committed partition epoch',
    )
    this.#pending = proposal
    this.#updateMaximalIsr()
  }

  /**
   * Applies the controller's response to an accepted proposal. Returns true if the response belongs
   * to the pending proposal and has become the committed state.
   */
  answered(answer: CommittedIsr, proposal: IsrProposal): boolean {
    if (proposal !== this.#pending) return false
    if (answer.leaderEpoch !== this.#committed.leaderEpoch) return false
    if (answer.partitionEpoch < this.#committed.partitionEpoch) return false
    const { replicas } = this.#committed
    this.#committed = { ...answer, replicas }
    this.#pending = undefined
    this.#updateMaximalIsr()
    return true
  }

  /**
   * Handles a rejection or a missing response. Returns `withdrawn` if the proposal is dropped, or
   * `waiting` if the proposal stays pending until newer metadata arrives. Otherwise returns the
   * same proposal with a longer delay, for the caller to resend. The proposal is not rebuilt from
   * newer state, because that could drop members (KAFKA-15353).
   */
  refused(error: ProposalError, proposal: IsrProposal): 'withdrawn' | 'waiting' | IsrProposal {
    if (proposal !== this.#pending) return 'waiting'
    if (notAppliedErrors.has(error)) {
      this.#pending = undefined
      this.#updateMaximalIsr()
      return 'withdrawn'
    }
    if (staleStateErrors.has(error)) return 'waiting'
    const delayMs = Math.min(Math.max(proposal.delayMs * 2, firstRetryDelayMs), maxRetryDelayMs)
    const retry: IsrProposal = { ...proposal, delayMs }
    this.#pending = retry
    return retry
  }

  /** Applies a metadata update. Returns true if the state changed. */
  updated(partition: PartitionState): boolean {
    const { partitionEpoch, replicas } = this.#committed
    if (partition.partitionEpoch < partitionEpoch) return false
    if (partition.partitionEpoch === partitionEpoch) {
      // The replicas may still differ: an AlterPartition response advances the partition epoch, but
      // does not report replicas that the same change removed.
      if (sameMembers(partition.replicas, replicas)) return false
    } else {
      // Either the new state includes the proposal, or the controller will reject the proposal as
      // stale.
      this.#pending = undefined
    }
    this.#committed = partition
    this.#updateMaximalIsr()
    return true
  }

  #updateMaximalIsr(): void {
    const maximal = [...this.#committed.isr]
    for (const { brokerId } of this.#pending?.isr ?? []) {
      if (!maximal.includes(brokerId)) maximal.push(brokerId)
    }
    this.#maximal = maximal
  }
}

export function sameMembers(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every(id => b.includes(id))
}
