// Turns a queue that is a share group into a job store. One config change starts that, and the
// brokers finish it by themselves. Only the earlier dead letters are brought over from here.

import {
  headerText,
  jobHeaders,
  queueTopicConfigs,
  type StoredRecord,
  storeCopyHeader,
} from '@klamm/protocol'
import { type JobOperation, jobLimits, namedPriorities } from '@klamm/protocol/jobs'
import { levels } from '@klamm/protocol/levels'
import { alterConfigs } from '../../admin/configs.ts'
import { KafkaError } from '../../errors.ts'
import type { Producer } from '../../producer/producer.ts'
import { describeSchedule } from '../cluster/describe-schedule.ts'
import { findQueue, type QueueContext, readableConfigs } from '../cluster/stored-queue.ts'
import { hasCode, needsKlamm } from '../errors/errors.ts'
import { isOrdered } from '../options/settings.ts'
import { textOf } from '../payloads/records.ts'
import { isJobStore, summariesOf } from '../setup/upkeep.ts'
import { base64Of } from '../store/job-format.ts'
import type { Operations } from '../store/operations.ts'
import { deadLetterFields } from './dead-letter-record.ts'
import { pendingDeadLetters } from './dead-letters.ts'
import { numberHeader, priorityOf } from './records.ts'

/** How often a queue that is not a job store asks whether it has become one. */
const checkMs = 30_000
/** How long `upgrade` waits for the brokers. */
const upgradeMs = 600_000
/** The time allowed for jobs that have left the schedule topic, which no request shows. */
const moveMs = 1_000

/** Resolves when every partition serves as a store. */
export async function makeStore(context: QueueContext, isStore: boolean): Promise<void> {
  const { core, name, topics } = context
  const { clock } = core.env
  const { isKlamm, level } = await findQueue(core, name)
  if (!isKlamm) throw needsKlamm('upgrading a queue')
  if (!level.has('stores')) {
    const problem = `cannot upgrade queue ${name}: job stores need klamm.version 4`
    const advice = 'update all brokers, and run klamm cluster upgrade'
    throw new KafkaError('ERR_UNSUPPORTED_VERSION', `${problem}; ${advice}`)
  }
  const configs = { [queueTopicConfigs.store]: true, [queueTopicConfigs.upgraded]: true }
  const resources = [{ type: 'topic', name: topics.normal, configs } as const]
  if (!isStore) await alterConfigs(core, { resources })
  for (const endMs = clock.monotonicMs() + upgradeMs; ; ) {
    try {
      await summariesOf(context)
      return
    } catch (cause) {
      const isWaiting = KafkaError.is(cause) && (cause.retriable || cause.code.includes('TIME'))
      if (!isWaiting && !hasCode(cause, 'INVALID_TOPIC_EXCEPTION')) throw cause
      if (clock.monotonicMs() < endMs) continue
      const needs = "it needs the leaders of the queue's topics and the share coordinator"
      const message = `the upgrade of queue ${name} has not finished yet: ${needs}; repeat it later`
      throw new KafkaError('ERR_REQUEST_TIMEOUT', message, { cause })
    }
  }
}

/**
 * Resolves when a job that is added to the store does not overtake those that this client has sent
 * before. In an ordered queue they pass through the schedule topic. Never rejects.
 */
export async function earlierJobsArrived(
  context: QueueContext,
  producer: Producer,
  { ordered }: { readonly ordered: boolean },
): Promise<void> {
  const { env, scope } = context.core
  try {
    await producer.flush()
    if (!ordered) return
    const [sentAt, endMs] = [env.clock.wallMs(), env.clock.monotonicMs() + checkMs]
    for (let isMoved = false; !isMoved && env.clock.monotonicMs() < endMs; ) {
      const { nextDueMs } = await describeSchedule(context, 'waiting', {})
      isMoved = nextDueMs < 0 || nextDueMs > sentAt
      await env.clock.sleep(moveMs, scope.signal)
    }
  } catch (error) {
    const message = 'new jobs may overtake those from before the upgrade of their queue'
    if (!scope.signal.aborted) env.log.warn(message, { queue: context.name, error })
  }
}

/** Each dead letter becomes a dead job once, however often this runs. */
export async function importDeadLetters(
  context: QueueContext,
  operations: Operations,
): Promise<void> {
  const { core, name, topics } = context
  const [group] = await readableConfigs(core, [{ type: 'group', name: topics.normal }])
  const { topicId: source } = await core.metadata.topic(topics.dead)
  const { length: count } = (await core.metadata.topic(topics.normal)).partitions
  const hasOrder = group === undefined || isOrdered(group)
  const refused: KafkaError[] = []
  // A leader change can have written a dead letter twice, with few others in between.
  let [origins, earlierOrigins] = [new Set<string>(), new Set<string>()]
  for await (const records of await pendingDeadLetters(context)) {
    if (origins.size > 50_000) [origins, earlierOrigins] = [new Set(), origins]
    const imports = records.map(async record => {
      const { origin } = deadLetterFields(record)
      if (headerText(record.headers, storeCopyHeader) !== undefined) return
      if (origins.has(origin) || earlierOrigins.has(origin)) return
      origins.add(origin)
      const partition = numberHeader(record.headers, '__dlq.errors.partition') ?? 0
      const operation = { ...deadJobOf(context, record, hasOrder), source }
      await operations.run(partition < count ? partition : 0, operation).catch(error => {
        if (!hasCode(error, 'INVALID_REQUEST', 'MESSAGE_TOO_LARGE')) throw error
        if (refused.length < 100) refused.push(error)
      })
    })
    await Promise.all(imports)
  }
  const [first] = refused
  if (first === undefined) return
  const problem = `queue ${name} is a job store now, but some dead letters stay in ${topics.dead}`
  throw new KafkaError(first.code, `${problem}: ${first.message}`, { errors: refused })
}

const interpreted: ReadonlySet<string> = new Set(Object.values(jobHeaders))

function deadJobOf(
  { topics }: QueueContext,
  record: StoredRecord,
  hasOrder: boolean,
): Omit<JobOperation<'importDead'>, 'source'> {
  const { offset, key, value, headers, timestamp: failedAt } = record
  const { id, topic, error, stack, attemptsMade, omitted } = deadLetterFields(record)
  const priority = namedPriorities[priorityOf(topics, topic)] || undefined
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

/** The cluster may have been upgraded too, since the queue was opened. */
export async function wasUpgraded(context: QueueContext, signal?: AbortSignal): Promise<boolean> {
  return (await context.level.reaches(levels.stores, signal)) && (await isJobStore(context, signal))
}

/** Calls `onUpgraded` once the queue has been upgraded from elsewhere. */
export function watchForUpgrade(
  context: QueueContext,
  isStore: () => boolean,
  onUpgraded: () => void,
): void {
  const { env, scope } = context.core
  if (!context.isKlamm) return
  scope.spawn('waiting for an upgrade', async signal => {
    while (!isStore()) {
      await env.clock.sleep(checkMs, signal)
      // A failure is left to the calls that it affects.
      if (await wasUpgraded(context, signal).catch(() => false)) onUpgraded()
    }
  })
}
