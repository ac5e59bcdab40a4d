// Asks the leaders of job stores directly, on the caller's connections.

import { Buffer } from 'node:buffer'
import { type AdminCallOptions, KafkaError, type TopicPartition } from '@klamm/client'
import { Admin, type ClientCore, errorOf, requestLeader } from '@klamm/client/internal'
import { DescribeJobs, queueTopicConfigs } from '@klamm/protocol'
import type { StatisticsSpan } from '@klamm/protocol/job-statistics'
import type {
  DescribedJob,
  JobPart,
  JobQueries,
  JobQuery,
  StoreSummary,
} from '@klamm/protocol/jobs'
import { concurrently } from './concurrently.ts'
import { mergeStatistics, type QueueStatistics } from './core/statistics.ts'
import { orError } from './or-error.ts'

const parallelRequests = 32

/** Rejects with INVALID_TOPIC_EXCEPTION if the topic is not a job store. */
export function describeJobs<N extends Exclude<keyof JobQueries, 'watch'>>(
  core: ClientCore,
  { topic, partition }: TopicPartition,
  query: JobQuery<N> & { readonly op: N },
  options: AdminCallOptions = {},
): Promise<JobQueries[N][1]> {
  const request = {
    topic,
    partitionIndex: partition,
    body: Buffer.from(JSON.stringify(query)),
    data: [],
  }
  return requestLeader(core, { topic, partition }, options, async (brokerId, deadline) => {
    const sent = { signal: deadline.signal, timeoutMs: deadline.remainingMs() }
    const response = await core.brokers.request(brokerId, DescribeJobs, request, sent)
    const what = `describing the jobs in ${topic}-${partition}`
    const error = errorOf(response.errorCode, response.errorMessage, what, { topic, partition })
    return error ?? (JSON.parse(Buffer.from(response.body).toString()) as JobQueries[N][1])
  })
}

/** Sends the query to every partition. The results are in the order of the partitions. */
export async function describeAllJobs<N extends Exclude<keyof JobQueries, 'watch'>>(
  core: ClientCore,
  topic: string,
  query: JobQuery<N> & { readonly op: N },
): Promise<JobQueries[N][1][]> {
  const { partitions } = await core.metadata.topic(topic)
  return await concurrently([...partitions.keys()], parallelRequests, partition =>
    describeJobs<N>(core, { topic, partition }, query),
  )
}

export function readSummaries(core: ClientCore, topic: string): Promise<StoreSummary[]> {
  return describeAllJobs(core, topic, { op: 'summary' })
}

export async function readStatistics(
  core: ClientCore,
  topic: string,
  span: StatisticsSpan,
): Promise<QueueStatistics> {
  const all = await describeAllJobs(core, topic, { op: 'statistics', span })
  return mergeStatistics(
    all.filter(each => each !== null),
    span,
  )
}

/** The job with this id that was added last, in any partition. */
export async function findStoredJob(
  core: ClientCore,
  topic: string,
  id: string,
  parts: readonly JobPart[],
): Promise<{ readonly job: DescribedJob; readonly partition: number } | undefined> {
  const all = await describeAllJobs(core, topic, { op: 'find', ids: [id], parts })
  const found = all.flatMap(([job], partition) =>
    job && !job.isOutdated ? { job, partition } : [],
  )
  return found.sort((a, b) => b.job.addedAt - a.job.addedAt)[0]
}

/** Those of the topics that are job stores. A user who may not read a config asks the leader. */
export async function storesAmong(
  core: ClientCore,
  topics: readonly string[],
  options?: AdminCallOptions,
): Promise<Set<string>> {
  const { store } = queueTopicConfigs
  const resources = topics.map(name => ({ type: 'topic' as const, name, configNames: [store] }))
  const many = { ...options, failures: 'return' } as const
  const described = await new Admin(core).describeConfigs({ resources }, many)
  const found = await concurrently(described, parallelRequests, async ({ key, value, error }) => {
    if (error?.code !== 'TOPIC_AUTHORIZATION_FAILED') {
      return value?.configs.get(store)?.value === 'true' ? [key.name] : []
    }
    const at = { topic: key.name, partition: 0 }
    const summary = await orError(describeJobs(core, at, { op: 'summary' }, options))
    return KafkaError.is(summary) ? [] : [key.name]
  })
  return new Set(found.flat())
}
