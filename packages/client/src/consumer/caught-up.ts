// Waits until a consumer has caught up: looks up the end offsets of its partitions once, then waits
// for its positions to reach them.

import { type FoundOffset, listOffsets } from '../admin/topic-offsets.ts'
import { KafkaError } from '../errors.ts'
import { isOtherTopic } from '../metadata/topic-info.ts'
import { retrying } from '../network/retry.ts'
import { unlessAborted } from '../network/with-timeout.ts'
import type { Engine } from './engine.ts'

/**
 * Resolves when all records that existed at the time of the call are processed. Partitions revoked
 * meanwhile are ignored. Rejects if the consumer stops or fails first.
 */
export async function caughtUp<K, V>(
  engine: Engine<K, V>,
  signal: AbortSignal | undefined,
): Promise<void> {
  await engine.joined(signal)
  if (engine.group !== undefined && engine.owned.size === 0) await checkTopics(engine, signal)
  const topicIds = new Map([...engine.owned].map(([key, { fetch }]) => [key, fetch.topicId]))
  const ends = await unlessAborted(endsOf(engine), signal)
  const isCaughtUp = (): boolean =>
    ends.every(({ topic, partition, offset }) => {
      const owned = engine.owned.get(`${topic}-${partition}`)
      if (owned === undefined || owned.fetch.position >= offset) return true
      return isOtherTopic(topicIds.get(owned.key), owned.fetch.topicId)
    })
  await engine.until(isCaughtUp, signal)
}

/** A member may have no partitions because others have them all, or because a name is wrong. */
async function checkTopics<K, V>(
  { core, topics }: Engine<K, V>,
  signal?: AbortSignal,
): Promise<void> {
  const [topic] = topics
  if (topic === undefined || [...topics].some(name => core.metadata.cached(name))) return
  if ((await core.metadata.topics(topics, { signal })).length > 0) return
  const message = `cannot catch up: topic ${topic} does not exist; check the name, or create it`
  throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message)
}

async function endsOf<K, V>(engine: Engine<K, V>): Promise<readonly FoundOffset[]> {
  const { core, options } = engine
  const { signal } = core.scope
  const isolationLevel = options.isReadCommitted ? 'readCommitted' : 'readUncommitted'
  const queries = [...engine.owned.values()].map(({ topic, partition }) => {
    return { topic, partition, at: 'latest' as const }
  })
  try {
    // The fetches from the same leaders log an outage.
    return await retrying(core.env, { retry: core.options.retry, signal }, () => {
      return listOffsets(core, queries, { isolationLevel, signal })
    })
  } catch (error) {
    throw signal.aborted ? engine.endReason : error
  }
}
