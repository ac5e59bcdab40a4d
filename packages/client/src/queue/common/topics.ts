// The names of a queue's topics. The queue's share group has the name of its main topic.

import { Buffer } from 'node:buffer'
import { deadLetterTopicOf, priorityTopicOf, scheduleTopicOf } from '@klamm/protocol'
import { invalid } from '../../errors.ts'
import { formatValue } from '../../option-checks.ts'

export interface QueueTopics {
  /** The queue's own topic. It has the queue's name, or one that `escapedTopicOf` derives. */
  readonly normal: string
  /** With `priorities`, producers may write to these, and the brokers forward the jobs. */
  readonly high: string
  readonly low: string
  /** The schedule topic: an inbox for the delayed jobs of producers, with their cron records. */
  readonly later: string
  readonly dead: string
  /** The topic with the progress updates and results of jobs. */
  readonly events: string
  /** On Apache Kafka, and from before a migration: cancellations and removed dead letters. */
  readonly control: string
}

export const eventsSuffix = '.job-events'

export function topicsOf(queue: string): QueueTopics {
  return {
    high: priorityTopicOf(queue, 'high'),
    normal: queue,
    low: priorityTopicOf(queue, 'low'),
    later: scheduleTopicOf(queue),
    dead: deadLetterTopicOf(queue),
    events: `${queue}${eventsSuffix}`,
    control: `${queue}.job-control`,
  }
}

/** Whether a name can be that of a topic and a group as it is. */
export function isPlainName(name: string): boolean {
  return /^[a-zA-Z0-9][\w.-]{0,199}$/.test(name)
}

/**
 * The topic of a queue whose name cannot be that of its topic: `_`, then the name with every byte
 * but letters and digits as `-` and two hex digits. No plain name starts with `_`.
 */
export function escapedTopicOf(name: string): string {
  const escaped = (text: string): string => Buffer.from(text).toString('hex').replace(/../g, '-$&')
  return `_${name.replace(/[^a-zA-Z0-9]+/g, escaped)}`
}

export { queueNameOf } from '@klamm/protocol/queue-name'

/** Kafka's limit of 249, less the longest suffix of a queue's topics. */
export const maxTopicLength = 237

export function checkQueueName(name: string): void {
  if (typeof name !== 'string' || !/^(?!\s)[^\p{Cc}\p{Cs}]{1,200}(?<!\s)$/u.test(name)) {
    const rule = '1 to 200 characters, without control characters or spaces at its ends'
    throw invalid(`the name of a queue must be ${rule}, got ${formatValue(name)}`)
  }
  if (!isPlainName(name) && escapedTopicOf(name).length > maxTopicLength) {
    const rule = `each byte other than a letter or digit counts as 3, and the limit is ${maxTopicLength - 1}`
    throw invalid(`the name of the queue ${formatValue(name)} is too long: ${rule}`)
  }
  const reserved = /^dlq\.|\.(high|low|later|job-events|job-control)$/.exec(name)?.[0]
  if (reserved === undefined) return
  const problem = `'${reserved}' is reserved for the internal topics of queues`
  throw invalid(`a queue cannot be named ${name}: ${problem}; choose another name`)
}
