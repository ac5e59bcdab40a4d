// The requests of an erasure that go to brokers, and not to the leaders of its queue.

import { Buffer } from 'node:buffer'
import { DescribeJobs } from '@klamm/protocol'
import { erasureStepMs, type PurgeRequest, type QueueLinks } from '@klamm/protocol/job-erasure'
import type { JobQueries, JobQuery } from '@klamm/protocol/jobs'
import { type BrokerDescription, describeCluster } from '../../../admin/cluster.ts'
import { errorOf } from '../../../admin/results.ts'
import { KafkaError } from '../../../errors.ts'
import { queueNameOf } from '../../common/topics.ts'
import { isDenied } from '../../errors/errors.ts'
import { textOf } from '../../payloads/records.ts'
import { downMs, type EraseCall } from './erase-call.ts'

export interface Purge {
  readonly topic: string
  readonly request: PurgeRequest
}

interface Pending {
  readonly text: string
  readonly isDown: boolean
}

/** A poll is answered at once, so a broker that takes this long counts as down. */
const responseTimeoutMs = 5_000

/** Resolves with the ids of all brokers. */
export async function purgeBrokers(call: EraseCall, purges: readonly Purge[]): Promise<number[]> {
  const { signal } = call.options
  let workedMs = call.nowMs
  // A broker that is done may copy a replica from one that is not. The next round shows that.
  for (let wasDone = false; ;) {
    const { brokers } = await describeCluster(call.core, { includeFenced: true, signal })
    const polled = await Promise.all(
      brokers.flatMap(broker => purges.map(each => poll(call, broker, each))),
    )
    const pending = polled.filter(each => each !== undefined)
    if (pending.length === 0 && wasDone) return brokers.map(({ brokerId }) => brokerId)
    for (const { text, isDown } of pending) if (!isDown) call.noteStep(text)
    wasDone = pending.length === 0
    const texts = [...new Set(pending.map(({ text }) => text))]
    if (wasDone || pending.some(({ isDown }) => !isDown)) workedMs = call.nowMs
    if (call.nowMs - workedMs >= downMs) throw call.incomplete(texts)
    if (!wasDone) await call.wait(texts)
  }
}

async function poll(
  call: EraseCall,
  broker: BrokerDescription,
  { topic, request }: Purge,
): Promise<Pending | undefined> {
  const { brokerId, host, port, isFenced } = broker
  const who = `broker ${brokerId} (${host}:${port})`
  if (isFenced) return { text: `${who} is down, and its disk may have the data`, isDown: true }
  try {
    const { waitsFor, hasReplacedData } = await ask(call, brokerId, topic, {
      op: 'purge',
      ...request,
    })
    if (hasReplacedData) call.remaining.add('replaced')
    return waitsFor === undefined
      ? undefined
      : { text: `${who} waits for ${waitsFor}`, isDown: false }
  } catch (error) {
    if (isDenied(error) || !KafkaError.is(error)) throw error
    // The client may not know the address of a broker that has just joined or returned.
    call.core.metadata.invalidate(topic)
    return { text: `${who} has not confirmed it: ${error.message}`, isDown: true }
  }
}

/** Has the controller record a purge that all brokers have confirmed. */
export async function recordPurge(call: EraseCall, { topic, request }: Purge): Promise<void> {
  const { backup } = await firstAnswer(call, topic, 'the controller has not recorded it', id =>
    ask(call, id, topic, { op: 'purged', ...request }),
  )
  if (backup !== undefined) call.remaining.add('backup')
  if (backup === 'behind') call.remaining.add('backupBehind')
}

export function findLinks(call: EraseCall, topic: string): Promise<QueueLinks> {
  return firstAnswer(call, topic, 'no broker has listed the linked queues', id =>
    ask(call, id, topic, { op: 'links' }),
  )
}

/** Tries the brokers in turn, until one answers with something other than null. */
async function firstAnswer<T>(
  call: EraseCall,
  topic: string,
  problem: string,
  send: (brokerId: number) => Promise<T | null>,
): Promise<T> {
  for (const sinceMs = call.nowMs; ; await call.wait([problem])) {
    const { brokers } = await describeCluster(call.core, { signal: call.options.signal })
    let cause: unknown
    for (const { brokerId } of brokers) {
      try {
        const answer = await send(brokerId)
        if (answer !== null) return answer
      } catch (error) {
        if (isDenied(error) || !KafkaError.is(error)) throw error
        call.core.metadata.invalidate(topic)
        cause = error
      }
    }
    if (call.nowMs - sinceMs >= downMs) throw call.incomplete([problem], cause)
  }
}

async function ask<N extends 'purge' | 'purged' | 'links'>(
  { core, options: { signal }, leftMs }: EraseCall,
  brokerId: number,
  topic: string,
  query: JobQuery<N> & { readonly op: N },
): Promise<JobQueries[N][1]> {
  const request = { topic, partitionIndex: 0, body: Buffer.from(JSON.stringify(query)), data: [] }
  const timeoutMs = responseTimeoutMs + (query.op === 'purge' ? 0 : Math.min(erasureStepMs, leftMs))
  const response = await core.brokers.request(brokerId, DescribeJobs, request, {
    timeoutMs,
    lane: query.op === 'purge' ? 'main' : 'erasure',
    signal,
  })
  const error = errorOf(response.errorCode, response.errorMessage, `queue ${queueNameOf(topic)}`)
  if (error !== undefined) throw error
  return JSON.parse(textOf(response.body))
}
