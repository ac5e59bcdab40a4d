// Helpers that send Produce and ListOffsets to a `ledTopic`, for tests of record handling.

import { errorNameOf } from '@klamm/protocol'
import { settled } from '../../testing/turns.ts'
import { listOffsets } from '../list-offsets.ts'
import { produce } from '../produce.ts'
import { type AskOptions, ask } from './ask.ts'
import { type ledTopic, topicId } from './led-topic.ts'

export type LedTopic = Awaited<ReturnType<typeof ledTopic>>

/** Sends one batch to `orders-0`. */
export async function send(
  { services }: LedTopic,
  batch: Uint8Array,
  options: Partial<AskOptions> = {},
) {
  const topicData = [{ name: 'orders', topicId, partitionData: [{ index: 0, records: [batch] }] }]
  const request = { transactionalId: null, acks: 1, timeoutMs: 60_000, topicData }
  const { responses } = await ask(produce, services, { apiVersion: 9, ...options }, request)
  const [answer] = responses.flatMap(({ partitionResponses }) => partitionResponses)
  return { ...answer, error: errorNameOf(answer?.errorCode ?? -1) }
}

/** Looks up the offset for a timestamp in `orders-0`. */
export async function lookUp({ services }: LedTopic, timestamp: number) {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }]
  const request = { replicaId: -1, topics: [{ name: 'orders', partitions }] }
  const { topics } = await ask(listOffsets, services, { apiVersion: 8 }, request)
  const answer = topics[0]?.partitions[0]
  const error = errorNameOf(answer?.errorCode ?? -1)
  return { error, offset: answer?.offset, timestamp: answer?.timestamp }
}

/** Advances the clock until `work` settles, so that the simulated record worker runs. */
export async function finish<T>({ clock }: LedTopic, work: Promise<T>): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  work.then(settle, settle)
  for (await settled(); !isSettled; await settled()) clock.advance(10)
  return work
}
