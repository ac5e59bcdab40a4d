// The topic that `klamm produce` writes to: triggers its auto-creation if it is missing, and
// determines its maximum record size.

import { type Admin, type Kafka, KafkaError } from '@klamm/client'
import { printStatus } from '../output.ts'
import { suggestion } from '../similar-name.ts'

/** Kafka's default max.message.bytes, rounded down. */
const defaultLimitBytes = 1024 * 1024

/** Just under the 100 MiB that brokers accept in one request. */
const maxRequestLineBytes = 99 * 1024 * 1024

export interface SizeLimits {
  /** A line longer than this is rejected without being read to its end. */
  readonly maxLineBytes: number
  /** Names the limit from which `maxLineBytes` is derived, for the error message. */
  readonly reason: string
  readonly batchBytes: number
  /** This field and the next two are passed to `LineSender`; see `SenderOptions`. */
  readonly safeBytes: number
  readonly maxSafeBytes: number
  readonly presumedBytes: number
}

/** `limitBytes` is the topic's max.message.bytes, which applies to a batch after compression. */
export function sizeLimits(limitBytes: number | undefined, isCompressed: boolean): SizeLimits {
  // Leaves a margin for the batch header, and for codecs that expand incompressible data.
  const fittingBytes = Math.max(1, Math.floor(0.8 * (limitBytes ?? defaultLimitBytes)) - 128)
  const isBinding = limitBytes !== undefined && !isCompressed && limitBytes < maxRequestLineBytes
  return {
    maxLineBytes: isBinding ? limitBytes : maxRequestLineBytes,
    reason: isBinding ? "the topic's max.message.bytes" : 'the maximum request size',
    batchBytes: Math.min(fittingBytes, defaultLimitBytes),
    safeBytes: limitBytes === undefined ? 0 : fittingBytes,
    maxSafeBytes: isCompressed ? fittingBytes : Number.POSITIVE_INFINITY,
    presumedBytes: fittingBytes,
  }
}

/**
 * Returns the topic's max.message.bytes, or undefined if the config cannot be read, for example
 * because the user lacks the DescribeConfigs ACL.
 */
export async function maxMessageBytesOf(admin: Admin, topic: string): Promise<number | undefined> {
  const resources = [{ type: 'topic', name: topic } as const]
  const [outcome] = await admin.describeConfigs({ resources }, { failures: 'return' })
  if (outcome?.error?.retriable === true && outcome.error.errno === undefined) throw outcome.error
  const value = Number(outcome?.value?.configs.get('max.message.bytes')?.value)
  return value > 0 ? value : undefined
}

/**
 * Reads metadata directly: the admin client would wait two seconds for a missing topic to appear.
 */
export async function topicExists(kafka: Kafka, topic: string): Promise<boolean> {
  await using core = kafka.core()
  return (await core.metadata.topics([topic])).length > 0
}

/**
 * Creates the topic the way a producer does, by requesting the topic's metadata. This works only if
 * auto.create.topics.enable is set on the brokers.
 */
export async function autoCreate(kafka: Kafka, admin: Admin, topic: string): Promise<void> {
  const hint = suggestion(topic, await admin.listTopics())
  await using core = kafka.core()
  try {
    await core.metadata.topic(topic, { allowAutoTopicCreation: true })
  } catch (error) {
    if (!KafkaError.is(error) || error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error
    const problem = `topic ${topic} does not exist${hint} and the brokers did not create it`
    throw new KafkaError(error.code, `${problem}; use \`klamm topic create\``, { cause: error })
  }
  printStatus(`created topic ${topic}, which did not exist${hint}`)
}
