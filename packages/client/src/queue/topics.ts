// The names of a queue's topics. The queue's share group has the name of the queue.

import { deadLetterTopicOf, priorityTopicOf, scheduleTopicOf } from '@klamm/protocol'
import { invalid } from '../errors.ts'
import { formatValue } from './errors.ts'
import type { JobPriority } from './types.ts'

export interface QueueTopics {
  /**
   * The topics that hold the jobs that are ready to run, one topic per priority. The `normal` topic
   * has the same name as the queue.
   */
  readonly high: string
  readonly normal: string
  readonly low: string
  /**
   * The schedule topic, which holds delayed jobs and cron schedules. When a job is due, the broker
   * moves it to a topic that workers read. Jobs with a `jobId` or an ordering key are also written
   * here first, so that the broker can deduplicate or order them.
   */
  readonly later: string
  readonly dead: string
  /** The topic with the progress updates and results of jobs. */
  readonly events: string
  /** Records which jobs were cancelled or redriven; see `controlPartitions`. */
  readonly control: string
}

export const controlPartitions = { cancellations: 0, redriven: 1 } as const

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

export function priorityOf(topics: QueueTopics, topic: string | undefined): JobPriority {
  if (topic === topics.high) return 'high'
  return topic === topics.low ? 'low' : 'normal'
}

export function checkQueueName(name: string): void {
  if (typeof name !== 'string' || !/^[a-zA-Z0-9][\w.-]{0,199}$/.test(name)) {
    const rule = "1 to 200 letters, digits, '.', '_' or '-', starting with a letter or digit"
    throw invalid(`the name of a queue must be ${rule}, got ${formatValue(name)}`)
  }
  const reserved = /^dlq\.|\.(high|low|later|job-events|job-control)$/.exec(name)?.[0]
  if (reserved === undefined) return
  const problem = `'${reserved}' is reserved for the internal topics of queues`
  throw invalid(`a queue cannot be named ${name}: ${problem}; choose another name`)
}
