// Effects on other partitions, and on dependent jobs in this one. A message is stored in the commit
// of its cause, and deleted once its target has it. A target takes each message once, by its
// sequence (invariant JOB-7).

import type { FlowLink, JobAddress, NewJob } from '@klamm/protocol/jobs'
import type { Failure } from '../../retry/core/failure.ts'
import type { BullmqMessage } from '../bullmq/core/fields.ts'
import type { Parent } from './job.ts'
import { digitCount, digits, end, kinds, numberAt, quoted } from './keys.ts'
import type { Store } from './store.ts'

export type Target = Omit<JobAddress, 'id'>

/** How a job is tied to others. */
export interface Links {
  readonly flow?: { readonly id: string; readonly ref: string } | undefined
  readonly parent?: Parent | undefined
  readonly dependencies?: readonly FlowLink[] | undefined
  readonly dependents?: readonly FlowLink[] | undefined
  readonly runsAfterFailure?: boolean | undefined
}

export interface Ending {
  readonly state: 'completed' | 'dead' | 'cancelled'
  readonly result?: string | undefined
  readonly isResultOmitted?: boolean | undefined
  /** The job is gone: `now`, or `later` than the end that it has reported before. */
  readonly deleted?: 'now' | 'later' | undefined
  readonly error?: string | undefined
}

export type Message =
  | { readonly kind: 'bullmq'; readonly message: BullmqMessage }
  | { readonly kind: 'job'; readonly job: NewJob; readonly links: Links }
  | { readonly kind: 'dependency'; readonly id: string; readonly ref: string; readonly end: Ending }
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

/** The dead letter topic's name is looked up when the message is sent. */
export const deadLetters: Target = { topic: '', partition: 0 }

/** The queue's topics for events and for cancellations, which clients before 0.3.0 read. */
export const eventTargets = {
  events: { topic: '', partition: 1 },
  control: { topic: '', partition: 2 },
} as const

/** The message for one of `eventTargets`. */
export interface JobNotice {
  readonly type: 'completed' | 'cancelled' | 'progress'
  readonly id: string
  readonly addedAt: number
  readonly value?: string | undefined
  readonly error?: string | undefined
}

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

export function post(
  store: Store,
  target: Target,
  message: Message | DeadLetter | JobNotice,
): void {
  const { meta } = store
  // The clock keeps sequences ascending even if an unclean election has lost the latest ones.
  meta.message = Math.max(meta.message + 1, store.nowMs)
  meta.outbox += 1
  store.rows.write(prefixOf(target) + digits(meta.message), message)
  store.hasNewMessages = true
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

export function delivered({ rows, meta }: Store, target: Target, { sequence }: Outgoing): void {
  const key = prefixOf(target) + digits(sequence)
  if (rows.get(key) === undefined) return
  rows.delete(key)
  meta.outbox -= 1
}

/** The targets that have messages. */
export function outboxTargets({ rows }: Store): Target[] {
  const targets: Target[] = []
  for (let row = rows.first(kinds.outbox); row !== undefined; ) {
    const prefix = row[0].slice(0, -digitCount)
    const topic = JSON.parse(prefix.slice(1, -digitCount)) as string
    targets.push({ topic, partition: numberAt(prefix) })
    row = rows.first(kinds.outbox, prefix + end)
  }
  return targets
}

/** The length of all copies of a result for a job's dependents. */
const maxCopiedLength = 1_500_000

/** Tells the parent and the dependents of the job `id` that it has ended. */
export function postEnding(store: Store, id: string, links: Links, ending: Ending): void {
  const { parent, flow, dependents = [] } = links
  if (parent !== undefined) post(store, parent, { kind: 'child', parent, id, end: ending })
  if (flow === undefined) return
  const fits = (ending.result?.length ?? 0) * dependents.length <= maxCopiedLength
  const copy: Ending = fits
    ? { ...ending, error: ending.error?.slice(0, 500) }
    : { state: ending.state, isResultOmitted: true }
  for (const each of dependents) {
    post(store, each, { kind: 'dependency', id: each.id, ref: flow.ref, end: copy })
  }
}
