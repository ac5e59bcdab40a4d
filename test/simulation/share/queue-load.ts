// A job queue on a share group, with its adders and workers, all on the real client.

import type { Admin } from '@klamm/client'
import { deadLetterTopicOf, priorityTopicOf } from '@klamm/protocol'
import { Operating } from '../clients/operating.ts'
import { Adding, schedulerId } from './adding.ts'
import { checkQueueHistory, type QueueHistory, tickOf, unfinishedJob } from './job-checker.ts'
import { JobGhost, queueName } from './job-ghost.ts'
import { JobLog } from './job-log.ts'
import type { QueueProgramOptions } from './queue-program.ts'
import type { Consumers, ShareContext } from './share-load.ts'
import {
  backoffJitter,
  longBackoffMs,
  maxQueueSkewMs,
  type QueueLoadOptions,
  shareMachines,
} from './share-options.ts'
import { createShareQueue, ShareQueue } from './share-queue.ts'
import { Working } from './working.ts'

export function settingsOf(
  context: ShareContext,
  load: QueueLoadOptions,
): NonNullable<QueueProgramOptions['settings']> {
  const { partitions, order, backoffMs: delay, limiter = false } = load
  return {
    partitions,
    replicationFactor: 3,
    attempts: context.share.attempts,
    backoff: delay > 0 && {
      type: 'exponential',
      delay,
      maxDelay: Math.max(delay, 1_000),
      jitter: backoffJitter,
    },
    limiter,
    ordered: order === 'keys',
    priorities: order === 'priorities',
  }
}

/** `skippedMs` returns how far the run has advanced the brokers' wall clocks. */
export function queueMachines(
  context: ShareContext,
  load: QueueLoadOptions,
  given: Pick<QueueProgramOptions, 'jobs' | 'settings'>,
  skippedMs: () => number,
): Pick<Consumers, 'writers' | 'consumers'> {
  const { share, machine, ghost, clock, locks, cluster } = context
  const common = { ...given, onPromise: () => ghost.onPromise?.('ack') }
  const working = {
    ...common,
    lockMs: share.lockMs,
    latestWallMs: () => clock.wallMs() + maxSkewMsOf(context) + skippedMs(),
    eventCount: () => locks.events.length,
  }
  const { adders, consumers } = shareMachines(share)
  const operating = {
    topic: queueName,
    partitionCount: load.partitions,
    brokerIds: cluster.brokerIds,
    minReplicas: 2,
  }
  const writers = [
    ...adders.map(name => machine(name, process => new Adding(process, { ...common, load }))),
    ...(load.hasOperator
      ? [machine('operator', process => new Operating(process, operating))]
      : []),
  ]
  const workers = consumers.map(name => machine(name, process => new Working(process, working)))
  return { writers, consumers: workers }
}

function maxSkewMsOf({ hasClockSkew }: ShareContext): number {
  return hasClockSkew ? maxQueueSkewMs : 0
}

export async function prepareQueue(
  admin: Admin,
  context: ShareContext,
  load: QueueLoadOptions,
): Promise<Consumers> {
  await createShareQueue(context.kafka, queueName, settingsOf(context, load))
  const priorities =
    load.order === 'priorities' ? (['high', 'normal', 'low'] as const) : (['normal'] as const)
  const topics = await admin.describeTopics(
    priorities.map(each => priorityTopicOf(queueName, each)),
  )
  return new QueueLoad(context, load, new Map(topics.map(each => [each.topic, each.topicId])))
}

class QueueLoad implements Consumers {
  readonly rule = 'QUE-1'
  readonly writers: Consumers['writers']
  readonly consumers: Consumers['consumers']
  readonly #context: ShareContext
  readonly #load: QueueLoadOptions
  readonly #topicIds: ReadonlyMap<string, string>
  readonly #jobs = new JobGhost()
  readonly #logs: readonly JobLog[]
  readonly #deadLetters: JobLog
  /** A tick at or after this time must be enqueued before the schedule is removed. */
  #lastTickMs: number | undefined
  #hasScheduler: boolean
  /** How far the run has advanced the brokers' wall clocks. */
  #skippedMs = 0

  constructor(
    context: ShareContext,
    load: QueueLoadOptions,
    topicIds: ReadonlyMap<string, string>,
  ) {
    const { checkers } = context
    this.#context = context
    this.#load = load
    this.#topicIds = topicIds
    this.#hasScheduler = load.hasCron
    this.#logs = [...topicIds.keys()].flatMap(topic => {
      return Array.from({ length: load.partitions }, (_, i) => new JobLog(checkers, topic, i))
    })
    this.#deadLetters = new JobLog(checkers, deadLetterTopicOf(queueName), 0)
    const machines = queueMachines(context, load, { jobs: this.#jobs }, () => this.#skippedMs)
    this.writers = machines.writers
    this.consumers = machines.consumers
  }

  async unfinished(): Promise<string | undefined> {
    const { checkers, stored, cluster } = this.#context
    if (this.#hasScheduler) return await this.#endSchedule()
    if (checkers.hasOpenTransaction) return 'a transaction is open'
    for (const { topic, partition } of this.#logs) {
      const topicId = this.#topicIds.get(topic) ?? ''
      const { startOffset } = stored.of(topicId, partition)
      const end = checkers.committedEnd(topicId, partition)
      if (startOffset < end)
        return `${topic}-${partition} is finished up to ${startOffset} of ${end}`
    }
    const left = unfinishedJob(this.#history())
    // Waiting for long back-offs in simulated time would multiply the cost of the run.
    if (
      left !== undefined &&
      this.#load.backoffMs === longBackoffMs &&
      this.#skippedMs < 20 * longBackoffMs
    ) {
      this.#skippedMs += longBackoffMs
      for (const id of cluster.brokerIds) cluster.node(id).setWallOffset(this.#skippedMs)
    }
    return left
  }

  checkHistory(): void {
    checkQueueHistory(this.#history())
  }

  async #endSchedule(): Promise<string> {
    const { kafka, clock } = this.#context
    this.#lastTickMs ??= clock.wallMs()
    const ticks = this.#history().records.map(record => tickOf(record) ?? 0)
    if (Math.max(0, ...ticks) < this.#lastTickMs) return 'the cron schedule adds no more jobs'
    const queue = new ShareQueue(kafka, queueName)
    await queue.removeJobScheduler(schedulerId)
    await queue.close()
    this.#hasScheduler = false
    return 'the cron schedule was removed only now'
  }

  #history(): QueueHistory {
    for (const log of [...this.#logs, this.#deadLetters]) log.update()
    return {
      ghost: this.#jobs,
      attempts: this.#context.share.attempts,
      records: this.#logs.flatMap(({ jobs }) => jobs),
      deadLetters: this.#deadLetters.jobs,
      events: this.#context.locks.events,
      maxSkewMs: 2 * maxSkewMsOf(this.#context),
    }
  }
}
