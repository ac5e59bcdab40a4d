// Effects on other partitions, and on dependent jobs in this one. A message is stored in the commit
// of its cause, and deleted once its target has it. A target takes each message once, by its
// sequence (invariant JOB-7).

import type {
  Claim,
  JobAddress,
  NewJob,
  ResultPlace,
  SchedulerDefinition,
} from '@klamm/protocol/jobs'
import type { Failure } from '../../retry/core/failure.ts'
import { digitCount, digits, end, numberAt, quoted } from '../table/core/key-parts.ts'
import type { ProducedJob } from './adapters.ts'
import type { Arrival, Links } from './arrival.ts'
import type { KeptSignal } from './id-facts.ts'
import type { Ending, Job, Parent } from './job.ts'
import { kinds } from './keys.ts'
import { addReader } from './result-readers.ts'
import type { Store } from './store.ts'

export type Target = Omit<JobAddress, 'id'>

export interface Resumption {
  readonly parent: Parent
  readonly id: string
  readonly fresh: Target & { readonly job: NewJob }
}

/** The optional fields are set once the search has been at the job. */
export interface ProbedJob extends JobAddress {
  readonly claim?: Claim
  /** The indexes of the jobs that it waits for. */
  readonly awaits?: readonly number[]
  /** It waits for its key, and not for children. */
  readonly isQueued?: boolean
}

/** Stored and sent as JSON, also between brokers of different releases. */
export type Message =
  /** For `QueueKind.receive`. */
  | { readonly kind: 'bullmq'; readonly message: unknown }
  /** Adds a job of a flow, or the child of a step. */
  | { readonly kind: 'job'; readonly job: NewJob; readonly links: Links }
  /** Sets a scheduler, or without `placed` removes it. Only partition 0 sends it. */
  | {
      readonly kind: 'scheduler'
      readonly isPaused?: true | undefined
      readonly id: string
      readonly placed:
        | { readonly definition: SchedulerDefinition; readonly tickMs: number }
        | undefined
    }
  /** The job of a scheduler in another partition than that of its group. */
  | {
      readonly kind: 'tick'
      readonly scheduler: string
      readonly job: NewJob
      readonly skipsOverlap: boolean | undefined
      /** Missing for a run that an operator has asked for. */
      readonly missed?: SchedulerDefinition['missed'] | undefined
    }
  /** A job that has come to another partition than that of its group or id. */
  | { readonly kind: 'arrival'; readonly arrival: Arrival }
  /** The job of a step or a flow was a duplicate of the job `id` in the target. */
  | { readonly kind: 'waiter'; readonly id: string; readonly links: Links }
  /** In place of `arrival`, while a queue is migrated. */
  | { readonly kind: 'produced'; readonly produced: ProducedJob }
  /** A cancellation or a signal that was kept before the target was a partition of the queue. */
  | { readonly kind: 'keptCancel'; readonly id: string; readonly at: number }
  | { readonly kind: 'removed'; readonly id: string; readonly addedAt: number }
  | { readonly kind: 'keptSignal'; readonly id: string; readonly signal: KeptSignal }
  /** The signals that were kept for `id` between these times have reached their job. */
  | { readonly kind: 'signalled'; readonly id: string; readonly from: number; readonly to: number }
  /** A job that was added at this time replaces the earlier ones with its id. */
  | { readonly kind: 'replace'; readonly id: string; readonly at: number }
  /** A job that replaces none has taken the id at this time. */
  | { readonly kind: 'idTaken'; readonly id: string; readonly at: number }
  /** The dependency `ref` of the job `id` has ended. */
  | { readonly kind: 'dependency'; readonly id: string; readonly ref: string; readonly end: Ending }
  /**
   * Asks whether a dependent still needs a result, or reports that it does not. A broker before
   * 0.10.0 takes every unknown kind for `dependency`, and ignores this for its last three fields.
   */
  | {
      readonly kind: 'resultAsked' | 'resultFreed'
      readonly reader: { at: ResultPlace; id: string; ref: string; from: Target }
      readonly id: ''
      readonly ref: ''
      readonly end: { readonly state: 'completed'; readonly deleted: 'later' }
    }
  /** The dependency `ref` of the job `id` has been retried, so it will end again. */
  | { readonly kind: 'retried'; readonly id: string; readonly ref: string }
  /** Cancels the job `id`, if this step has added it, and its own children. */
  | { readonly kind: 'cancelChild'; readonly parent: Parent; readonly id: string }
  /**
   * A retried step wants its former child `id` to go on. If that cannot, the message returns as
   * `reinvoke`, and the step adds `fresh`.
   */
  | ({ readonly kind: 'resumeChild' } & Resumption)
  | ({ readonly kind: 'reinvoke' } & Resumption)
  /** The search for a deadlock, on its way to `jobs[next]`. */
  | { readonly kind: 'probe'; readonly jobs: readonly ProbedJob[]; readonly next: number }
  /** Fails a job of a deadlock, unless it has been claimed since. */
  | { readonly kind: 'deadlock'; readonly job: ProbedJob; readonly error: string }
  /** The job `id`, which a step has invoked, has ended. */
  | { readonly kind: 'child'; readonly parent: Parent; readonly id: string; readonly end: Ending }

/** The message for the dead letter topic. The payload is read when it is sent. */
export interface DeadLetter {
  readonly number: number
  readonly id: string
  readonly name: string
  readonly attemptsMade: number
  readonly failure: Failure
  readonly error: string | undefined
  readonly stack: string | undefined
}

/**
 * A target without a name stands for another topic of the queue, which is looked up when the
 * message is sent. Partition 0 is the dead letter topic; `events/` uses 1, and 2 is retired.
 */
export const deadLetters: Target = { topic: '', partition: 0 }

/** Its messages are the arrivals that wait here for `rules/id-checks.ts`. */
export const uncheckedIds: Target = { topic: '', partition: 3 }

export interface Outgoing {
  readonly sequence: number
  readonly message: string
}

function prefixOf({ topic, partition }: Target): string {
  return kinds.outbox + quoted(topic) + digits(partition)
}

export function isLocal({ address }: Store, { topic, partition }: Target): boolean {
  return topic === address.topic && partition === address.partition
}

export function post<M = Message>(store: Store, target: Target, message: NoInfer<M>): void {
  const { meta } = store
  // The clock keeps sequences ascending even if an unclean election has lost the latest ones.
  meta.message = Math.max(meta.message + 1, store.nowMs)
  meta.outbox += 1
  store.rows.write(prefixOf(target) + digits(meta.message), message)
  store.hasNewMessages = true
}

export function postToOtherPartitions(store: Store, message: Message): void {
  const { address, rules } = store
  for (let partition = 0; partition < rules.partitionCount; partition++) {
    if (partition !== address.partition) post(store, { ...address, partition }, message)
  }
}

/** The oldest messages for a target, up to about `maxLength`. */
export function messagesFor({ rows }: Store, target: Target, maxLength: number): Outgoing[] {
  const prefix = prefixOf(target)
  const messages: Outgoing[] = []
  let length = 0
  rows.tree.scan(prefix, prefix + end, (key, message) => {
    length += message.length
    return messages.push({ sequence: numberAt(key), message }) < 500 && length < maxLength
  })
  return messages
}

/** Deletes a message, unless that has happened while it was being sent. */
export function delivered({ rows, meta }: Store, target: Target, { sequence }: Outgoing): void {
  const key = prefixOf(target) + digits(sequence)
  if (rows.get(key) === undefined) return
  rows.delete(key)
  meta.outbox -= 1
}

/** Whether the queue's partitions have all messages up to the sequence. */
export function isDelivered(store: Store, sequence: number): boolean {
  const { rules, address } = store
  for (let partition = 0; partition < rules.partitionCount; partition++) {
    if (!hasGot(store, { topic: address.topic, partition }, sequence)) return false
  }
  return true
}

/** Whether the target has all messages up to the sequence. */
export function hasGot({ rows }: Store, target: Target, sequence: number): boolean {
  const [key] = rows.first(prefixOf(target)) ?? []
  return key === undefined || numberAt(key) > sequence
}

export function hasMessagesFor({ meta, rows }: Store, target: Target): boolean {
  return meta.outbox > 0 && rows.first(prefixOf(target)) !== undefined
}

/** The targets that have messages. */
export function outboxTargets({ rows }: Store): Target[] {
  const targets: Target[] = []
  for (let row = rows.first(kinds.outbox); row !== undefined;) {
    const prefix = row[0].slice(0, -digitCount)
    const topic = JSON.parse(prefix.slice(1, -digitCount)) as string
    targets.push({ topic, partition: numberAt(prefix) })
    row = rows.first(kinds.outbox, prefix + end)
  }
  return targets
}

/** The length of all copies of a result for a job's dependents. */
const maxCopiedLength = 1_500_000

/** A dependent takes a copy of such a result, however many it has. */
export const smallResultLength = 8 * 1024

/**
 * Tells the parent and the dependents of the job `id` that it has ended. `job` is needed for a
 * result. Returns true if that now stays for dependents which may get no copy.
 */
export function postEnding(
  store: Store,
  id: string,
  links: Links,
  ending: Ending,
  job?: Job,
): boolean {
  const { parent, flow, dependents = [] } = links
  if (parent !== undefined) post(store, parent, { kind: 'child', parent, id, end: ending })
  if (flow === undefined) return false
  const fits = (ending.result?.length ?? 0) * dependents.length <= maxCopiedLength
  const copy: Ending = fits
    ? { ...ending, thrown: undefined, error: ending.error?.slice(0, 500) }
    : { state: ending.state, isResultOmitted: true }
  const mayOmit = copy.isResultOmitted || (copy.result?.length ?? 0) > smallResultLength
  for (const { topic, partition, id: own, alias = own } of dependents) {
    const link = { topic, partition, id: alias, ref: flow.ref }
    const end = mayOmit && job ? { ...copy, resultAt: addReader(store, job, link) } : copy
    post(store, link, { kind: 'dependency', id: alias, ref: flow.ref, end })
  }
  return mayOmit && dependents.length > 0
}
