// Turns a queue that is a share group on ordinary topics into a job store (invariant JOB-9):
// 1. One config change makes the topic a store.
// 2. The brokers take over the unfinished jobs, also if this process dies.
// 3. The dead letters and the results are imported from here.
// 4. Each partition records the end, partition 0 last. Until then, every opening repeats step 3.
// See docs/internals/design/job-store.md#migration.

import { queueTopicConfigs } from '@klamm/protocol'
import { alterConfigs } from '../../../admin/configs.ts'
import { KafkaError } from '../../../errors.ts'
import { pause } from '../../../network/retry.ts'
import { offsetAt, readPage } from '../../cluster/log-reader.ts'
import { type QueueContext, topicStates } from '../../cluster/stored-queue.ts'
import { hasCode, isDenied } from '../../errors/errors.ts'
import type { StoredConfigs } from '../../options/settings.ts'
import type { Leaders } from '../../store/leaders.ts'
import { Operations } from '../../store/operations.ts'
import { controlPartitions } from '../../topic-records/job-record.ts'
import { leadersOf } from '../upkeep.ts'
import { importDeadLetters } from './dead-letters.ts'
import { importResults } from './results.ts'

/** How long the brokers may take for step 2, which reads the whole backlog. */
const takeOverMs = 600_000
const pollMs = 100
/** The pause between attempts to finish a migration that an opening could not wait for. */
const retryMs = 10_000

export function notMigrated(queue: string): KafkaError {
  const problem = `queue ${queue} is in an earlier format, and its jobs do not run until it is migrated`
  const advice = `run klamm queue upgrade ${queue}, or open it in a program`
  return new KafkaError('ERR_UNSUPPORTED_VERSION', `${problem}; ${advice}`, { topic: queue })
}

/** Tells `notMigrated` from the refusal of a whole cluster, which names no topic. */
export function needsMigration(error: unknown): error is KafkaError {
  return hasCode(error, 'ERR_UNSUPPORTED_VERSION') && error.topic !== undefined
}

/** Whether the topic with these configs has become a store by a migration, finished or not. */
export function wasShareGroup(configs: StoredConfigs | undefined): boolean {
  return configs?.get(queueTopicConfigs.upgraded)?.value === 'true'
}

/** For a queue that is not a store yet. */
export async function migrate(context: QueueContext): Promise<void> {
  const { core, name, topics } = context
  const configs = { [queueTopicConfigs.store]: true, [queueTopicConfigs.upgraded]: true }
  try {
    // The change cannot be undone, so it needs a user who can also read what is to be imported.
    for (const at of Object.values(await sourcesOf(context))) {
      if (at !== undefined) await readPage(core, at, await offsetAt(core, at, 'latest'), 0)
    }
    await alterConfigs(core, { resources: [{ type: 'topic', name: topics.normal, configs }] })
    core.env.log.info('migrating a queue to a job store', { queue: name })
    if (!(await finish(context))) finishLater(context)
  } catch (error) {
    throw isDenied(error) ? mayNotMigrate(context, error) : error
  }
}

/**
 * For a store that was a share group. It works without the rest of its migration, so neither a
 * missing permission nor an offline partition keeps it from being opened.
 */
export async function resumeMigration(context: QueueContext): Promise<void> {
  const { core, name, topics } = context
  const { partitions } = await core.metadata.topic(topics.normal)
  try {
    const isOffline = partitions.some(({ leaderId }) => leaderId < 0)
    if (isOffline || !(await finish(context))) finishLater(context)
  } catch (error) {
    if (!isDenied(error)) throw error
    core.env.log.warn(mayNotMigrate(context, error).message, { queue: name })
  }
}

/** Like `resumeMigration`, but rejects unless the migration is finished afterwards. */
export async function requireMigrated(context: QueueContext): Promise<void> {
  const isFinished = await finish(context).catch((error: unknown) => {
    throw isDenied(error) ? mayNotMigrate(context, error) : error
  })
  if (isFinished) return
  const problem = `the earlier results of queue ${context.name} cannot be imported yet`
  throw new KafkaError('ERR_UNSUPPORTED_VERSION', `${problem}; update all brokers to this release`)
}

/** Undefined if the leader cannot record the end of a migration, as during a rolling upgrade. */
export async function isMigrated(leaders: Leaders): Promise<boolean | undefined> {
  return await leaders.query(0, { op: 'migrated' }).catch(ifUnknownToBroker)
}

/** Steps 2 to 4. Resolves with false if a leader has to be updated first. */
async function finish(context: QueueContext): Promise<boolean> {
  using leaders = await leadersOf(context)
  if (await whenServed(context, () => isMigrated(leaders))) return true
  await whenServed(context, () => leaders.each(at => leaders.query(at, { op: 'summary' })))
  const operations = new Operations(leaders)
  const { dead, control, events } = await sourcesOf(context)
  if (dead) await importDeadLetters(context, { leaders, operations }, control !== undefined)
  try {
    if (events) await importResults(context, { leaders, operations })
    for (let at = leaders.count - 1; at >= 0; at--) await operations.run(at, { op: 'endMigration' })
    return true
  } catch (error) {
    return ifUnknownToBroker(error) ?? false
  }
}

function finishLater(context: QueueContext): void {
  const { env, scope } = context.core
  scope.spawn('finishing the migration of a queue', async signal => {
    for (let isFinished = false; !isFinished;) {
      await (env.clock.background ?? env.clock).sleep(retryMs, signal)
      try {
        using leaders = await leadersOf(context)
        isFinished = (await isMigrated(leaders)) !== undefined && (await finish(context))
      } catch (error) {
        // The queue's health reports an unfinished migration, and the next opening resumes it.
        if (!KafkaError.is(error)) throw error
        if (error.code === 'UNKNOWN_TOPIC_OR_PARTITION' || isDenied(error)) return
      }
    }
  })
}

/** The partitions that step 3 reads. A topic that a queue has taken over may lack them. */
async function sourcesOf(context: QueueContext) {
  const states = await topicStates(context)
  const at = (role: 'dead' | 'events' | 'control', partition = 0) =>
    states[role] === 'missing' ? undefined : { topic: context.topics[role], partition }
  return {
    dead: at('dead'),
    events: at('events'),
    control: at('control', controlPartitions.handled),
  }
}

/** A leader answers no request until it has finished step 2. */
async function whenServed<T>({ core, name }: QueueContext, ask: () => Promise<T>): Promise<T> {
  const { clock } = core.env
  for (const endMs = clock.monotonicMs() + takeOverMs; ;) {
    try {
      return await ask()
    } catch (cause) {
      const isWaiting = KafkaError.is(cause) && (cause.retriable || cause.code.includes('TIME'))
      if (!isWaiting && !hasCode(cause, 'INVALID_TOPIC_EXCEPTION')) throw cause
      if (clock.monotonicMs() >= endMs) {
        const needs = "it needs the leaders of the queue's topics and the share coordinator"
        const message = `the migration of queue ${name} has not finished yet: ${needs}; open it again later`
        throw new KafkaError('ERR_REQUEST_TIMEOUT', message, { cause })
      }
    }
    await pause(clock, pollMs, { closed: core.scope.signal })
  }
}

function ifUnknownToBroker(error: unknown): undefined {
  if (!hasCode(error, 'INVALID_REQUEST', 'ERR_INVALID_ARGUMENT')) throw error
}

function mayNotMigrate({ name, topics }: QueueContext, cause: KafkaError): KafkaError {
  const { normal, dead, events, control } = topics
  const problem = `queue ${name} must be migrated from an earlier format, which this user may not do`
  const rights = `AlterConfigs, Read and Write on the topic ${normal}, and Read on ${dead}, ${events} and ${control}`
  const advice = `open it once, or run klamm queue upgrade ${name}, as a user with ${rights}`
  return new KafkaError(cause.code, `${problem}; ${advice}`, { cause })
}
