// Asks the partitions of a store, for the leader of its `Q.later`, which ids are in use.

import { Buffer } from 'node:buffer'
import { Deadline, NetworkError, TimeoutError } from '@klamm/base/env'
import { DescribeJobs, KafkaError } from '@klamm/protocol'
import { type JobQueries, jobLimits } from '@klamm/protocol/jobs'
import { maxInboxWaitMs } from '../../metadata/image/inboxes.ts'
import { noLeader } from '../../metadata/index.ts'
import type { FeedServices } from '../forwarding/forwarders.ts'

type Holders = JobQueries['holders'][1]

/** The response of each partition, or undefined where there is none. */
export function holdersOf(
  { clock, image, send }: FeedServices,
  topic: string,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<(Holders | undefined)[]> {
  const ask = async (brokerId: number, partitionIndex: number): Promise<Holders | undefined> => {
    if (brokerId === noLeader) return undefined
    const holders: Holders[number][] = []
    for (let at = 0; at < ids.length; at += jobLimits.items) {
      using deadline = new Deadline(clock, maxInboxWaitMs, `looking up ids in ${topic}`, signal)
      const query = { op: 'holders', ids: ids.slice(at, at + jobLimits.items) }
      const request = { topic, partitionIndex, body: Buffer.from(JSON.stringify(query)), data: [] }
      const response = await send(brokerId, DescribeJobs, 0, request, deadline.signal)
      if (response.errorCode !== 0) return undefined
      holders.push(...(JSON.parse(Buffer.from(response.body).toString()) as Holders))
    }
    return holders
  }
  const failed = (error: unknown): undefined => {
    const types = [KafkaError, NetworkError, TimeoutError]
    if (!signal.aborted && !types.some(type => error instanceof type)) throw error
  }
  const { partitions = [] } = image().topics.byName(topic) ?? {}
  return Promise.all(partitions.map(({ leader }, index) => ask(leader, index).catch(failed)))
}
