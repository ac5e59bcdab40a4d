// The records of a dead letter topic: the job's key, value and headers, plus KIP-1191's headers.

import { headerText, jobHeaders, type StoredRecord } from '@klamm/protocol'
import { identityIn, numberHeader, positionId } from './job-record.ts'

const prefix = '__dlq.errors.'

interface DeadLetterFields {
  readonly id: string
  /**
   * The topic, partition and offset of the original job. If a dead letter was written twice, both
   * copies have the same origin.
   */
  readonly origin: string
  readonly topic: string | undefined
  readonly error: string
  readonly stack: string | undefined
  readonly attemptsMade: number
  /** If the broker could not copy the job's data into the dead letter, the reason why. */
  readonly omitted: string | undefined
}

export function deadLetterFields({ headers, offset, key }: StoredRecord): DeadLetterFields {
  const text = (name: string): string | undefined => headerText(headers, `${prefix}${name}`)
  const topic = text('topic')
  const origin = positionId(topic ?? 'dlq', text('partition') ?? 0, text('offset') ?? offset)
  return {
    id: headerText(headers, jobHeaders.id) ?? identityIn(key)?.id ?? origin,
    origin,
    topic,
    error: headerText(headers, jobHeaders.error) ?? text('message') ?? 'unknown error',
    stack: headerText(headers, jobHeaders.stack),
    attemptsMade: numberHeader(headers, `${prefix}delivery.count`) ?? 0,
    omitted: headerText(headers, 'klamm.omitted'),
  }
}
