// Sends a query to the leader of a job store's partition.

import { Buffer } from 'node:buffer'
import { type Clock, Deadline, NetworkError, TimeoutError, untilAborted } from '@klamm/base/env'
import { DescribeJobs, errorNameOf, KafkaError } from '@klamm/protocol'
import type { JobQueries, JobQuery } from '@klamm/protocol/jobs'
import { type MetadataImage, noLeader } from '../../metadata/index.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'

export interface LookupServices {
  readonly clock: Clock
  readonly image: () => MetadataImage
  readonly send: SendToBroker
}

export interface StorePartition {
  readonly topic: string
  readonly partitionIndex: number
  readonly leader: number
}

const responseTimeoutMs = 30_000

export async function askStore<N extends keyof JobQueries>(
  { clock, send }: LookupServices,
  { topic, partitionIndex, leader }: StorePartition,
  query: JobQuery<N> & { op: N },
  signal: AbortSignal,
): Promise<JobQueries[N][1]> {
  signal.throwIfAborted()
  if (leader === noLeader) throw new KafkaError('LEADER_NOT_AVAILABLE', 'there is no leader')
  using deadline = new Deadline(clock, responseTimeoutMs, `finding jobs in ${topic}`, signal)
  const request = { topic, partitionIndex, body: Buffer.from(JSON.stringify(query)), data: [] }
  const sent = send(leader, DescribeJobs, 0, request, deadline.signal)
  const { errorCode, errorMessage, body } = await untilAborted(sent, signal)
  if (errorCode !== 0) throw new KafkaError(errorNameOf(errorCode), errorMessage ?? '')
  return JSON.parse(Buffer.from(body).toString())
}

export function isUnanswered(error: unknown): boolean {
  return [KafkaError, NetworkError, TimeoutError].some(type => error instanceof type)
}
