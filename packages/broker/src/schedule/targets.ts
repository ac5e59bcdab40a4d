// Decides whether a delayed job can be written to its target topic. A delayed job waits in a
// schedule topic until the job is due, and the broker then moves the job to the target topic. The
// move is rejected if, for example, the target topic does not exist or the job is too large.

import { type JobPriority, type NewRecord, priorityTopicOf } from '@klamm/protocol'
import type { BrokerLayers } from '../config/effective.ts'
import { topicConfig } from '../config/topic-config.ts'
import type { MetadataImage, TopicImage } from '../metadata/index.ts'
import { batchBytesOf } from '../produce/batch-size.ts'

export interface Target {
  readonly name: string
  /** Empty if the topic does not exist. */
  readonly partitions: TopicImage['partitions']
  /** Infinity if the topic does not exist. */
  readonly maxMessageBytes: number
  readonly needsKeys: boolean
  readonly isScheduleTopic: boolean
  readonly needsSchemaIds: boolean
  /** Whether its records become the jobs of a job store. */
  readonly isStore: boolean
}

export type Targets = Readonly<Record<JobPriority, Target>>

export function targetsOf(queue: string, image: MetadataImage, layers: BrokerLayers): Targets {
  const isStore = topicConfig(image.configs.of('topic', queue), layers).isJobStore
  const targetOf = (priority: JobPriority): Target => {
    const name = priorityTopicOf(queue, priority)
    const partitions = image.topics.byName(name)?.partitions ?? []
    const config = topicConfig(image.configs.of('topic', name), layers)
    return {
      name,
      partitions,
      maxMessageBytes: partitions.length > 0 ? config.maxMessageBytes : Number.POSITIVE_INFINITY,
      needsKeys: config.isCompacted,
      isScheduleTopic: config.scheduleTarget !== undefined,
      needsSchemaIds: config.schemaIds !== undefined,
      isStore,
    }
  }
  return { high: targetOf('high'), normal: targetOf('normal'), low: targetOf('low') }
}

/**
 * Returns a string that summarizes the topic settings that `rejectionReasonOf` checks. If the
 * string changes, a delayed job that was rejected earlier may now be accepted, or the reverse.
 */
export function fingerprintOf(targets: Targets): string {
  return JSON.stringify(targets, (key, value) => (key === 'partitions' ? value.length > 0 : value))
}

/** Why a due job cannot be moved to its target topic; undefined if it can. */
export function rejectionReasonOf(target: Target, job: NewRecord): string | undefined {
  const { name } = target
  if (target.partitions.length === 0) return `the target topic ${name} does not exist`
  if (target.isScheduleTopic) return `the target topic ${name} is a schedule topic itself`
  // One job with a wrong id would fail its whole move, again and again.
  if (target.needsSchemaIds) return `the target topic ${name} requires schema ids`
  if (target.needsKeys && job.key === null) {
    return `the target topic ${name} is compacted, so the job must have a klamm.key header`
  }
  return sizeRejectionReasonOf(target, job)
}

export function sizeRejectionReasonOf({ name, maxMessageBytes }: Target, job: NewRecord) {
  const bytes = batchBytesOf(job)
  if (bytes <= maxMessageBytes) return undefined
  const limit = `max.message.bytes=${maxMessageBytes} of the target topic ${name}`
  return `the job is ${bytes} bytes uncompressed, which exceeds ${limit}`
}
