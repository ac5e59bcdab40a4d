// Makes dead jobs of the dead letters that a queue had as a share group.

import { headerText, jobHeaders, type StoredRecord, storeCopyHeader } from '@klamm/protocol'
import { type JobOperation, jobLimits, namedPriorities } from '@klamm/protocol/jobs'
import { readRanges } from '../../cluster/log-reader.ts'
import { type QueueContext, readableConfigs } from '../../cluster/stored-queue.ts'
import { hasCode } from '../../errors/errors.ts'
import { isOrdered } from '../../options/settings.ts'
import { textOf } from '../../payloads/records.ts'
import { base64Of } from '../../store/job-format.ts'
import { deadLetterFields } from '../../topic-records/dead-letter-record.ts'
import { readState } from '../../topic-records/handled-dead-letters.ts'
import { numberHeader } from '../../topic-records/job-record.ts'
import { offsetRange } from '../../topic-records/offset-ranges.ts'
import { chunksOf, type Destination } from './destination.ts'

/** Each dead letter becomes a dead job once, however often this runs. */
export async function importDeadLetters(
  context: QueueContext,
  { leaders, operations }: Destination,
  hasControlTopic: boolean,
): Promise<void> {
  const { core, name, topics } = context
  const at = { topic: topics.dead, partition: 0 }
  const [group] = await readableConfigs(core, [{ type: 'group', name: topics.normal }])
  const { topicId: source } = await core.metadata.topic(topics.dead)
  const hasOrder = group === undefined || isOrdered(group)
  const pending = hasControlTopic
    ? (await readState(context)).pending
    : [await offsetRange(core, at)]
  // A leader change can have written a dead letter twice, with few others in between.
  let [origins, earlierOrigins] = [new Set<string>(), new Set<string>()]
  const refusals = { count: 0, first: '' }
  const importOne = async (record: StoredRecord): Promise<void> => {
    const { origin } = deadLetterFields(record)
    if (headerText(record.headers, storeCopyHeader) !== undefined) return
    if (origins.has(origin) || earlierOrigins.has(origin)) return
    origins.add(origin)
    const partition = numberHeader(record.headers, '__dlq.errors.partition') ?? 0
    const operation = { ...deadJobOf(context, record, hasOrder), source }
    await operations.run(partition < leaders.count ? partition : 0, operation).catch(error => {
      if (!hasCode(error, 'ERR_INVALID_ARGUMENT', 'MESSAGE_TOO_LARGE')) throw error
      refusals.count += 1
      refusals.first ||= error.message
    })
  }
  for await (const page of readRanges(
    core,
    at,
    pending.filter(({ start, end }) => start < end),
  )) {
    if (origins.size > 50_000) [origins, earlierOrigins] = [new Set(), origins]
    for (const records of chunksOf(page)) await Promise.all(records.map(importOne))
  }
  if (refusals.count === 0) return
  const message = `dead letters that cannot be jobs stay in the topic ${topics.dead}`
  core.env.log.warn(message, { queue: name, ...refusals })
}

const interpreted: ReadonlySet<string> = new Set(Object.values(jobHeaders))

function deadJobOf(
  { topics }: QueueContext,
  record: StoredRecord,
  hasOrder: boolean,
): Omit<JobOperation<'importDead'>, 'source'> {
  const { offset, key, value, headers, timestamp: failedAt } = record
  const { id, topic, error, stack, attemptsMade, omitted } = deadLetterFields(record)
  const { high, low } = namedPriorities
  const priority = topic === topics.high ? high : topic === topics.low ? low : undefined
  const group = hasOrder ? textOf(key)?.slice(0, jobLimits.labelLength) : undefined
  const others = headers.filter(({ key }) => !interpreted.has(key) && !key.startsWith('__dlq.'))
  const job = {
    id,
    name: headerText(headers, jobHeaders.name)?.slice(0, jobLimits.labelLength) ?? '',
    data: value && base64Of(value),
    key: key === null ? undefined : base64Of(key),
    headers: others.map(each => [each.key, each.value && base64Of(each.value)] as const),
    rules: (priority ?? group) === undefined ? undefined : { priority, group },
  }
  const why = (omitted === undefined ? error : `${error} (${omitted})`).slice(
    0,
    jobLimits.errorLength,
  )
  const trace = stack?.slice(0, jobLimits.stackLength)
  return { op: 'importDead', offset, job, attemptsMade, failedAt, error: why, stack: trace }
}
