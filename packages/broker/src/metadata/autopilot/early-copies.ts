// Standby replicas under a controller of release 0.3.0, which makes none
// (docs/internals/design/scaling.md#standby-replicas). The new brokers request them as
// reassignments, and the first later controller takes them over.

import { isTrue } from '../../config/topic-config.ts'
import type { MetadataImage } from '../image/image.ts'
import { isReassigning } from '../image/partition.ts'
import { klammVersion } from '../records/features.ts'
import type { ConfigRecord } from '../records/records.ts'
import { markName, markRecords, targetReplicas } from './standby-marks.ts'
import { configRecord, storedAutopilot } from './stored.ts'
import { fullReplication, type PolicyState, pinnedConfig, topicPolicy } from './topic-policy.ts'

/** The highest level of `klamm.version` that release 0.3.0 supports. */
const lastLevelWithoutStandbys = 4

/**
 * That controller keeps a replica on a standby only if the topic is pinned, and accepts no config
 * that it does not know. It ignores the case of a boolean, so these spellings of `pinnedConfig`
 * record that the topic has requested replicas, and whether a user had pinned it before.
 */
const pins = { temporary: 'tRUE', ofUser: 'tRUe' } as const

export interface MissingCopies {
  readonly topic: string
  /** The value that `pinnedConfig` must get before the reassignments, unless it has it. */
  readonly pin: string | undefined
  /** The partitions that are not in sync on every new broker. */
  readonly partitions: readonly {
    readonly partitionIndex: number
    /** The reassignment to request. Undefined while one is in progress. */
    readonly replicas: readonly number[] | undefined
  }[]
}

export function makesNoStandbys({ cluster }: MetadataImage, brokerId: number): boolean {
  const range = cluster.broker(brokerId)?.features.find(({ name }) => name === klammVersion)
  return range !== undefined && range.maxLevel <= lastLevelWithoutStandbys
}

/** Whether such a controller has written the roles. */
export function hasEarlyRoles(image: MetadataImage): boolean {
  const { roles } = storedAutopilot(image)
  return roles !== undefined && roles.arrivals === undefined
}

/** The brokers that have joined after all those of release 0.3.0, oldest first. */
export function laterBrokers(image: MetadataImage): number[] {
  const ids = image.cluster.sortedIds()
  const last = ids.findLastIndex(id => makesNoStandbys(image, id))
  return last < 0 ? [] : ids.slice(last + 1)
}

export function hasRequestedCopies(image: MetadataImage): boolean {
  return [...image.topics.values()].some(({ name }) => isMark(pinOf(image, name)))
}

/** What the newest brokers lack, so that the older ones must not stop yet (PILOT-6). */
export function missingCopies(state: PolicyState): MissingCopies[] {
  const { image } = state
  const active = laterBrokers(image).filter(id => image.cluster.isActive(id))
  const successors = active.slice(-fullReplication)
  const data = storedAutopilot(image).roles?.data ?? []
  return [...image.topics.values()].flatMap(({ name: topic, partitions: all }) => {
    const count = topicPolicy(state, topic).wanted
    const wanted = successors.slice(-count)
    const partitions = all.flatMap((partition, partitionIndex) => {
      const { replicas, isr, elr } = partition
      // An offline partition counts only while a broker with its records may return.
      if (isr.length === 0 && !elr.some(id => data.includes(id))) return []
      if (wanted.every(id => isr.includes(id))) return []
      const added = wanted.filter(id => !replicas.includes(id))
      // A reassignment to fewer replicas than `count` would be stored as the user's choice. The
      // autopilot itself adds those that a data broker can take.
      const isTooSmall = replicas.length + added.length < count
      if (isTooSmall && added.some(id => !data.includes(id))) return []
      const isDue = added.length > 0 && !isReassigning(partition) && !isTooSmall
      return { partitionIndex, replicas: isDue ? [...replicas, ...added] : undefined }
    })
    const value = pinOf(image, topic)
    const pin = isTrue(value) ? pins.ofUser : pins.temporary
    return partitions.length === 0
      ? []
      : { topic, pin: isMark(value) ? undefined : pin, partitions }
  })
}

/** The records that turn requested replicas into standby replicas, and restore the pins. */
export function adoptionRecords(state: PolicyState): ConfigRecord[] {
  const { image } = state
  return [...image.topics.values()].flatMap(topic => {
    const pin = pinOf(image, topic.name)
    if (!isMark(pin)) return []
    const { wanted } = topicPolicy(state, topic.name)
    const marks = topic.partitions.flatMap((partition, index) => {
      // Requested replicas come last.
      const extra = targetReplicas(partition).slice(wanted)
      return markRecords(
        image,
        markName(topic, index),
        extra.filter(id => !makesNoStandbys(image, id)),
      )
    })
    return [
      ...marks,
      configRecord('topic', topic.name, pinnedConfig, pin === pins.ofUser ? 'true' : undefined),
    ]
  })
}

function pinOf({ configs }: MetadataImage, topic: string): string | undefined {
  return configs.of('topic', topic).get(pinnedConfig)
}

function isMark(value: string | undefined): boolean {
  return value === pins.temporary || value === pins.ofUser
}
