// Builds the dead letter (KIP-1191) of a job or a record whose last attempt has failed.

import {
  headerInteger,
  jobHeaders,
  type NewRecord,
  type RecordHeader,
  textHeader,
} from '@klamm/protocol'
import type { Failure } from './core/failure.ts'

export type RecordContent = Omit<NewRecord, 'timestamp'> & {
  readonly headers: readonly RecordHeader[]
}

interface LastDelivery {
  readonly deliveryCount: number
  /** Undefined if the leader has changed since. */
  readonly failure: Failure | undefined
  readonly error: string | undefined
  /** Only a job store knows it. */
  readonly stack?: string | undefined
}

export interface FailedRecord {
  readonly groupId: string
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly lastDelivery: LastDelivery
  /** The record's content, or a string with the reason why it cannot be read. */
  readonly content: RecordContent | string
}

const contextPrefix = '__dlq.errors.'

/**
 * The texts of a dead letter's `__dlq.errors.message` header. "At the delivery limit" means during
 * the record's last allowed delivery.
 */
const causes = {
  rejected: 'The consumer rejected the record.',
  released: 'The consumer released the record at the delivery limit.',
  expired: 'The acquisition lock expired at the delivery limit.',
  disconnected: 'The consumer disconnected while it held the record at the delivery limit.',
  unknown: 'The record was rejected or reached the delivery limit.',
} as const

/**
 * How much of the original record a dead letter contains. `context` means that the dead letter has
 * only headers that describe the failure. A group uses `context` if its
 * `errors.deadletterqueue.copy.record.enable` config is false.
 */
export type DeadLetterContent = 'whole' | 'withoutValue' | 'withoutRecord' | 'context'

export function deadLetter(failed: FailedRecord, form: DeadLetterContent, wallMs: number) {
  const { content, lastDelivery } = failed
  const isCopied = typeof content !== 'string' && (form === 'whole' || form === 'withoutValue')
  // A record that was resent from a dead letter topic may still have its old dead letter headers.
  const headers = isCopied ? content.headers.filter(({ key }) => !isDeadLetterHeader(key)) : []
  const context = {
    topic: failed.topic,
    partition: failed.partition,
    offset: failed.offset,
    group: failed.groupId,
    'delivery.count': attemptsOf(failed),
    message: causes[lastDelivery.failure ?? 'unknown'],
  }
  for (const [name, value] of Object.entries(context)) {
    headers.push(textHeader(contextPrefix + name, value))
  }
  const error = form === 'withoutRecord' ? lastDelivery.error?.slice(0, 100) : lastDelivery.error
  if (error !== undefined) headers.push(textHeader(jobHeaders.error, error))
  if (lastDelivery.stack !== undefined && form !== 'withoutRecord') {
    headers.push(textHeader(jobHeaders.stack, lastDelivery.stack))
  }
  const omitted = omissionOf(failed, form)
  if (omitted !== undefined) headers.push(textHeader(jobHeaders.omitted, omitted))
  const value = isCopied && form === 'whole' ? content.value : null
  return { key: isCopied ? content.key : null, value, headers, timestamp: wallMs }
}

/**
 * If the record or its value had to be left out of the dead letter, returns the reason. Returns
 * undefined if the dead letter contains everything that the group's config asks for.
 */
export function omissionOf({ content }: FailedRecord, form: DeadLetterContent): string | undefined {
  if (form === 'context') return undefined
  if (typeof content === 'string') return `the record was not copied: ${content}`
  if (form === 'whole') return undefined
  const part =
    form === 'withoutValue' ? `the value of ${content.value?.length} bytes` : 'the record'
  return `${part} was not copied: it exceeds max.message.bytes of the dead letter topic`
}

/** Includes the attempts before the record went through a back-off topic. */
export function attemptsOf({ content, lastDelivery }: FailedRecord): number {
  const headers = typeof content === 'string' ? [] : content.headers
  return lastDelivery.deliveryCount + (headerInteger(headers, jobHeaders.attempts) || 0)
}

function isDeadLetterHeader(key: string): boolean {
  return (
    key.startsWith(contextPrefix) ||
    [jobHeaders.error, jobHeaders.stack, jobHeaders.omitted].some(name => name === key)
  )
}
