// Feature levels (KIP-584): functionality that a cluster can use only once all brokers support it.

import type { FeatureRange } from './records.ts'

/**
 * The feature whose level is the version of the metadata log format. A broker must stop when it
 * reads an unknown record, so new record types are written only after all brokers are upgraded and
 * an operator raises the level.
 */
export const klammVersion = 'klamm.version'

/** The minimum `klammVersion` level for each record type. */
export const clientQuotasLevel = 1

export const aclsLevel = 2
export const usersLevel = 2

/**
 * The minimum `klammVersion` level for Klamm's queue features: their `klamm.*` configs, tagged
 * fields and APIs.
 */
export const queuesLevel = 3

/** The minimum `klammVersion` level for job stores, whose logs hold batches of a new type. */
export const jobStoresLevel = 4

/** The minimum `klammVersion` level for a backup and for tiered storage. */
export const backupLevel = 4

/** The minimum `klammVersion` level for the schema registry and its topic configs. */
export const schemaRegistryLevel = 4

/** The minimum `klammVersion` level at which followers ask their leaders for pushes. */
export const pushReplicationLevel = 4

/** The minimum `klammVersion` level at which a broker puts a journal in front of its segments. */
export const journalLevel = 4

// Level 5 is that of release 0.4.0. Each of its features has a constant below, except that clients
// rely on the headers `klamm.if.offset` and `klamm.adoption` of schedule topics from this level.

/**
 * The minimum `klammVersion` level at which the controller stores whose clock is wrong, and job
 * stores have timers for the steps that begin to wait before that verdict.
 */
export const clockSkewLevel = 5

/** The minimum `klammVersion` level at which a job store tells dependents of a job's retry. */
export const dependencyRetriesLevel = 5

/**
 * The minimum `klammVersion` level at which job stores route jobs and schedulers between their
 * partitions, and keep track of all unfinished jobs with an id.
 */
export const jobNamesLevel = 5

/** The minimum `klammVersion` level for repairs of a backup, and for incomplete restore points. */
export const backupRepairLevel = 5

/**
 * The minimum `klammVersion` level at which workers have the ends of a job's steps numbered, and
 * write its output.
 */
export const numberedStepsLevel = 5

/** The minimum `klammVersion` level for state per key, and for jobs that an outcome enqueues. */
export const keyStateLevel = 5

/** The minimum `klammVersion` level for jobs with a version, and for debounced jobs. */
export const jobVersionsLevel = 5

/** The minimum `klammVersion` level at which a job's row refers to its data in the log. */
export const payloadReferencesLevel = 5

/** The minimum `klammVersion` level at which job stores keep statistics. */
export const jobStatisticsLevel = 5

/** The minimum `klammVersion` level at which a job's row says when it has left a state. */
export const jobMovesLevel = 5

/** The minimum `klammVersion` level at which jobs can be erased, and index files be rewritten. */
export const erasureLevel = 6

/** The minimum `klammVersion` level at which erasures and their related jobs are recorded. */
export const erasureRecordsLevel = 7

/** The minimum `klammVersion` level at which brokers create `Q.job-control` for older clients. */
export const controlOnDemandLevel = 5

// Level 6 is that of release 0.5.0.

/** The minimum `klammVersion` level at which jobs that may have killed an instance are held. */
export const heldJobsLevel = 6

/** The minimum `klammVersion` level at which signals are numbered, and may be repeated. */
export const replayLevel = 6

/** The minimum `klammVersion` level at which every way into a queue has all options of `add`. */
export const admissionLevel = 6

/** The minimum `klammVersion` level at which steps are undone, and jobs reach their children. */
export const undoLevel = 6

/** The minimum `klammVersion` level at which job stores record which output is void. */
export const voidOutputLevel = 6

/** The minimum `klammVersion` level at which `Q.job-events` reports dead jobs. */
export const deadEventsLevel = 6

/** The minimum `klammVersion` level at which jobs leave `Q.later` for the store at their commit. */
export const inboxLevel = 6

/**
 * The minimum `klammVersion` level at which a job store owns the deduplication windows of its
 * `Q.later`, and remembers a removal for the jobs that are on their way.
 */
export const storeOwnsIdsLevel = 7

/** The minimum `klammVersion` level at which an ordinary topic can become a job store. */
export const takeoverLevel = 6

/** The minimum `klammVersion` level for `klamm.queue.origin`, which marks the copy of a queue. */
export const queueOriginLevel = 6

/** The minimum `klammVersion` level for declared settings and schedulers, and their overrides. */
export const declarationsLevel = 7

/** The minimum `klammVersion` level at which brokers ping each other, and slow ones are demoted. */
export const demotionLevel = 6

// Level 7 is that of release 0.6.0.

/** The minimum `klammVersion` level at which a job that one worker cannot run waits for others. */
export const declinedJobsLevel = 7

/** The minimum `klammVersion` level at which a topic can feed a queue. */
export const subscriptionsLevel = 7

/** The minimum `klammVersion` level at which a job keeps its worker's validations. */
export const validationsLevel = 7

/** The level of release 0.7.0, from which job stores keep what two builds of a service need. */
export const deploysLevel = 8

/**
 * Level 1 enables transactions, and level 2 the newer transaction protocol (KIP-890), which clients
 * then use. Unlike in Kafka, level 0 disables transactions: brokers without the feature do not
 * understand transaction markers.
 */
export const transactionVersion = 'transaction.version'

/** The `klamm.version` from which the terms of a backup jump whenever its disks have moved. */
export const backupWriterLevel = 6

/** Level 1 enables consumer groups (KIP-848). */
export const groupVersion = 'group.version'

/** Level 1 enables share groups (KIP-932), and level 2 their dead letter topics (KIP-1191). */
export const shareVersion = 'share.version'

/**
 * This feature exists only for consoles and admin tools, which show its level as the cluster's
 * Kafka version. Level 25 is 4.0-IV3, which older consoles also recognize. The feature enables
 * nothing.
 */
const metadataVersion = { name: 'metadata.version', minLevel: 25, maxLevel: 25 }

/** The levels that this release supports. New clusters start at the highest. */
export const supportedFeatures: readonly FeatureRange[] = [
  { name: klammVersion, minLevel: 0, maxLevel: deploysLevel },
  { name: transactionVersion, minLevel: 0, maxLevel: 2 },
  { name: groupVersion, minLevel: 0, maxLevel: 1 },
  { name: shareVersion, minLevel: 0, maxLevel: 2 },
  metadataVersion,
]

/** The part of `MetadataImage` that returns finalized feature levels. */
interface Levels {
  featureLevel(name: string): number
}

export function transactionsEnabled(image: Levels): boolean {
  return image.featureLevel(transactionVersion) >= 1
}

export function consumerGroupsEnabled(image: Levels): boolean {
  return image.featureLevel(groupVersion) >= 1
}

export function shareGroupsEnabled(image: Levels): boolean {
  return image.featureLevel(shareVersion) >= 1
}

export function deadLettersEnabled(image: Levels): boolean {
  return image.featureLevel(shareVersion) >= 2
}

export function queuesEnabled(image: Levels): boolean {
  return image.featureLevel(klammVersion) >= queuesLevel
}
