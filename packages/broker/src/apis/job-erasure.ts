// The checks of the requests in jobs.ts that erase jobs.

import { type JobsRequest, KafkaError } from '@klamm/protocol'
import type {
  PurgeProgress,
  PurgeRequest,
  QueueLinks,
  RecordedPurge,
} from '@klamm/protocol/job-erasure'
import type { JobOperation, JobRefusal } from '@klamm/protocol/jobs'
import { isStore, topicsNamedAfter, topicsOfQueue } from '../jobs/erasure/queue-topics.ts'
import type { Access } from '../security/authorization/access.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'metadata' | 'partitions' | 'purges'>

export function erasureRefusal(
  { partitions }: Needs,
  { topic, partitionIndex }: JobsRequest,
  operation: JobOperation,
): JobRefusal | undefined {
  if (operation.op !== 'erase' && operation.op !== 'reclaim') return undefined
  if (operation.op === 'reclaim' || operation.ignoresRetention === true) return undefined
  const config = partitions.find(undefined, topic, partitionIndex).partition?.config
  if (config === undefined || config.retentionMs === 0) return undefined
  const problem = `erasing deletes all records of the topic ${topic}, which has a retention`
  const advice = 'let its consumers catch up, and pass ignoreRetention (--ignore-retention)'
  return { refused: 'INVALID_REQUEST', message: `${problem}; ${advice}` }
}

export function purge(
  needs: Needs,
  access: Access,
  queue: string,
  request: PurgeRequest,
): PurgeProgress {
  checkPurge(needs, access, queue, request)
  return needs.purges.poll(queue, request)
}

/** Hides the name of an unavailable queue from a user that has nothing to do with it. */
export async function links(
  { purges }: Needs,
  access: Access,
  queue: string,
  signal: AbortSignal,
): Promise<QueueLinks> {
  const found = await purges.links(queue, signal)
  const shown = (topic: string): string =>
    access.may('describe', 'topic', topic) ? topic : '(not authorized)'
  return { ...found, silent: found.silent.map(shown) }
}

export function purged(
  needs: Needs,
  access: Access,
  queue: string,
  request: PurgeRequest,
  signal: AbortSignal,
): Promise<RecordedPurge | null> {
  checkPurge(needs, access, queue, request)
  return needs.purges.record(request, signal)
}

/** The caller has checked the ACLs of the queue. They cover the topics that are named after it. */
function checkPurge(
  { metadata: { image } }: Needs,
  access: Access,
  queue: string,
  request: PurgeRequest,
): void {
  if (!isStore(image, queue)) {
    throw new KafkaError('INVALID_TOPIC_EXCEPTION', `the topic ${queue} is not a job store`)
  }
  const own = topicsNamedAfter(queue)
  for (const [topic, offsets] of request.ends) {
    if (!own.includes(topic) && !access.may('delete', 'topic', topic)) {
      const message = `erasing dead letters in the topic ${topic} needs Delete on it`
      throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message)
    }
    // The rows of another store refer to its records.
    const isOtherStore = topic !== queue && isStore(image, topic)
    if (isOtherStore || !topicsOfQueue(image, queue).includes(topic)) {
      throw new KafkaError('INVALID_REQUEST', `the topic ${topic} is no part of the queue ${queue}`)
    }
    if ((image.topics.byName(topic)?.partitions.length ?? 0) < offsets.length) {
      const message = `this broker does not know all partitions of the topic ${topic}`
      throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message)
    }
  }
}
