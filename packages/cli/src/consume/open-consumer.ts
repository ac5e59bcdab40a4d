// Prepares `klamm consume`: checks the topic, positions the consumer, and tells the user what the
// command is waiting for.

import {
  type Admin,
  type Consumer,
  type Kafka,
  KafkaError,
  type TopicPartition,
} from '@klamm/client'
import { Exit } from '../exit-codes.ts'
import { checkGroups, inspecting } from '../inspect.ts'
import { printStatus } from '../output.ts'
import { suggestion } from '../similar-name.ts'
import { noticeCommittedOffsets, type Start, seeksOf } from './start-position.ts'

export interface Source {
  readonly topic: string
  readonly partition: number | undefined
  readonly groupId: string | undefined
  /** Undefined if the user gave no start position; the default is the end of the log. */
  readonly start: Start | undefined
  readonly stopsAtEnd: boolean
  readonly isolationLevel: 'read_uncommitted' | 'read_committed'
}

export async function openConsumer(kafka: Kafka, admin: Admin, source: Source): Promise<Consumer> {
  const { topic, partition, groupId, start = 'latest', isolationLevel } = source
  if (groupId !== undefined) await checkGroups(kafka, [groupId], 'join')
  const count = await partitionCountOf(admin, topic)
  if (count === undefined) await noticeMissing(admin, source)
  else if (partition !== undefined && partition >= count) {
    const message = `partition must be between 0 and ${count - 1} for ${topic}, got ${partition}`
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message)
  } else if (groupId !== undefined && typeof source.start === 'string') {
    await noticeCommittedOffsets(admin, groupId, topic, source.start)
  }
  const numbers = partition === undefined ? [...Array(count ?? 0).keys()] : [partition]
  const partitions = numbers.map(each => ({ topic, partition: each }))
  if (count !== undefined && isolationLevel === 'read_committed')
    await noticeHeldBack(kafka, partitions)
  const seeks = await seeksOf(admin, start, partitions, isolationLevel)
  const consumer = kafka.consumer({
    ...(partition === undefined ? { topics: [topic] } : { partitions }),
    ...(groupId === undefined && partition === undefined ? { partitions: 'all' } : { groupId }),
    // If the topic does not exist yet, all of its records will be new: read from the start.
    fromBeginning: start !== 'latest' || count === undefined,
    isolationLevel,
    // The output may go to a pager.
    slowHandlerMs: Infinity,
    allowQueueTopics: true,
  })
  consumer.on('gap', ({ partition, from, to }) => {
    const deleted = `offsets ${from} to ${to - 1} of ${topic}-${partition} were deleted unread`
    printStatus(`${deleted}: continuing at ${to}`)
  })
  for (const seek of seeks) consumer.seek(seek)
  const isWatched = process.stdout.isTTY || process.stderr.isTTY
  if (isWatched && count !== undefined && !source.stopsAtEnd) noticeWaiting(consumer, source)
  return consumer
}

/** Says how many records the output omits for now, because of open transactions. */
function noticeHeldBack(kafka: Kafka, partitions: readonly TopicPartition[]): Promise<void> {
  return inspecting(kafka, async ({ countHeldBack, heldBackText }, core) => {
    const heldBack = await countHeldBack({ core, call: {} }, partitions).catch(error => {
      // The consumer meets the same failure, and retries or reports it.
      if (!KafkaError.is(error)) throw error
    })
    if (heldBack !== undefined) printStatus(heldBackText(heldBack))
  })
}

/** Returns the topic's number of partitions, or undefined if the topic does not exist. */
async function partitionCountOf(admin: Admin, topic: string): Promise<number | undefined> {
  const [outcome] = await admin.describeTopics([topic], { failures: 'return' })
  if (outcome?.error?.code === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined
  if (outcome?.error !== undefined) throw outcome.error
  return outcome?.value.partitions.length
}

async function noticeMissing(admin: Admin, source: Source): Promise<void> {
  const { topic, start = 'latest', stopsAtEnd } = source
  const missing = `there is no topic ${topic}${suggestion(topic, await admin.listTopics())}`
  const isAwaited = !stopsAtEnd && typeof start === 'string'
  printStatus(isAwaited ? `${missing}; waiting for it to be created (Ctrl-C stops)` : missing)
  if (!isAwaited) throw new Exit('notFound')
}

/**
 * Prints a notice that the command is waiting for records, because a blank terminal looks like a
 * hang.
 */
function noticeWaiting(consumer: Consumer, { topic, groupId, start = 'latest' }: Source): void {
  const waiting =
    start === 'latest' && groupId === undefined
      ? `waiting for new records in ${topic} (--from start reads the earlier ones; Ctrl-C stops)`
      : `waiting for records in ${topic} (Ctrl-C stops)`
  // A user may produce a record as soon as the "waiting" message appears, and expects to see that
  // record. So a consumer that has no group and reads only new records prints the message after it
  // knows its start offsets. A group member prints the message at once, because joining can take a
  // while.
  if (groupId !== undefined) printStatus(`joining group ${groupId} and ${waiting}`)
  else if (start !== 'latest') printStatus(waiting)
  else consumer.joined().then(() => printStatus(waiting), ignore)
}

/** Ignores an error that the consumer's `run` also reports. */
function ignore(): void {}
