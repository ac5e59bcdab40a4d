// Findings about throughput: a partition that receives most of the records, and a rate that matches
// a quota. Brokers report throttling only to the throttled client, so throttling has to be inferred
// from the observed rate.

import type { Finding } from './explanation.ts'
import { consumed, first, hotPartition, isBehind, lagOf, produced, sum } from './measures.ts'
import type { KeySample, Observations, ObservedPartition, Quota } from './observations.ts'
import {
  capitalized,
  counted,
  durationText,
  numberText,
  partitionText,
  sentences,
  shellWord,
  subjectText,
} from './text.ts'

/**
 * A partition with no sampled keys is reported as hot only if the partition receives at least this
 * many records. The records may have no keys, or may not have been sampled. The sticky partitioner
 * sends long runs of keyless records to one partition, so a smaller imbalance can be normal.
 */
const minKeylessRecords = 10_000

/**
 * A quota is reported as the bottleneck if the ratio of the observed byte rate to the quota lies in
 * one of these ranges.
 * - `applies`: the quota is known to apply to the clients. The range is wide because a throttled
 *   client works in bursts.
 * - `mayApply`: the quota might not apply to the clients, so a closer match is required.
 */
const quotaRanges = { applies: [0.6, 2.5], mayApply: [0.8, 1.25] } as const

export function hotPartitions(observed: Observations): Finding | undefined {
  const { kind, partitions, windowMs } = observed
  const found = [...Map.groupBy(partitions, ({ topic }) => topic).values()].flatMap(ofTopic => {
    const hot = hotPartition(ofTopic)
    if (hot === undefined || (kind !== 'topic' && !isBehind(hot))) return []
    return hot.keys?.top !== undefined || produced(hot) >= minKeylessRecords
      ? [{ hot, ofTopic }]
      : []
  })
  if (found.length === 0) return undefined
  const { hot, ofTopic } = first(found.toSorted((a, b) => produced(b.hot) - produced(a.hot)))
  const total = sum(ofTopic, produced)
  const share = `${numberText((100 * produced(hot)) / total)}% of the topic's records`
  const effect =
    kind === 'topic' ? '' : `, and ${subjectText(observed)} is behind in this partition`
  const lags =
    `The lag is ${numberText(lagOf(hot))} in this partition, and ` +
    `${numberText(sum(ofTopic, lagOf) - lagOf(hot))} in all other partitions combined.`
  return {
    code: 'hot_partition',
    severity: kind !== 'topic' && consumed(hot) < produced(hot) ? 'problem' : 'warning',
    summary: `Partition ${partitionText(hot)} is hot: it receives ${share}${effect}.`,
    evidence: [
      `In ${durationText(windowMs)} it received ${counted(produced(hot), 'record')}, and the other ${counted(ofTopic.length - 1, 'partition')} received ${numberText(total - produced(hot))}.`,
      ...(hot.keys === undefined ? [] : [keysText(hot.keys)]),
      ...(kind === 'topic' ? [] : [lags]),
    ],
    nextStep:
      'Use a record key with more distinct values to spread the records, or check the ' +
      "producers' partitioner. Only one member of a consumer group reads a partition, so more " +
      'consumers do not help.',
  }
}

function keysText({ records, top }: KeySample): string {
  if (top === undefined) return `None of ${counted(records, 'sampled record')} has a key.`
  return `The most frequent key is ${JSON.stringify(top.key)}, in ${numberText(top.records)} of ${counted(records, 'sampled record')}.`
}

/** Partitions with the same leader, whose combined traffic counts against one quota. */
interface QuotaUse {
  readonly quota: Quota
  readonly partitions: readonly ObservedPartition[]
}

export function quotaReached(observed: Observations): Finding | undefined {
  const { kind, windowMs } = observed
  const isTopic = kind === 'topic'
  const candidates = usesOf(observed, observed.partitions).flatMap(use => {
    if (!isTopic && !use.partitions.some(isBehind)) return []
    const records = isTopic ? produced : consumed
    const bytes = sum(use.partitions, each => records(each) * (each.bytesPerRecord ?? 0))
    const ratio = bytes / (windowMs / 1_000) / use.quota.bytesPerSecond
    const applies = !isTopic && use.quota.user === undefined
    const [min, max] = quotaRanges[applies ? 'applies' : 'mayApply']
    return ratio >= min && ratio <= max ? [{ ...use, ratio, applies }] : []
  })
  const [best] = candidates.sort(
    (a, b) =>
      Number(b.applies) - Number(a.applies) || Math.abs(a.ratio - 1) - Math.abs(b.ratio - 1),
  )
  if (best === undefined) return undefined
  const { quota, ratio, applies, partitions } = best
  const config = isTopic ? 'producer_byte_rate' : 'consumer_byte_rate'
  const clients = isTopic
    ? `The producers of ${subjectText(observed)}`
    : capitalized(subjectText(observed))
  const doubt = isTopic
    ? 'Brokers do not report which users and client ids write to a topic, ' +
      'so the quota may not apply to these producers.'
    : 'Brokers do not report which user a member runs as, so the quota may not apply to this group.'
  return {
    code: 'quota',
    severity: applies ? 'problem' : 'warning',
    summary: `${clients} ${applies ? 'is probably' : 'may be'} throttled by the quota of ${entityText(quota)}.`,
    evidence: [
      `The quota's \`${config}\` is ${numberText(quota.bytesPerSecond)} ` +
        'bytes per second on each broker.',
      `The rate ${isTopic ? 'to' : 'from'} broker ${first(partitions).leaderId} was about ${numberText(ratio * quota.bytesPerSecond)} bytes per second, estimated from the average record size.`,
      ...(applies
        ? [`The lag in the affected partitions is ${numberText(sum(partitions, lagOf))}.`]
        : [doubt]),
    ],
    nextStep: `To confirm this, check the clients' throttle time metric. If the limit is not intended, raise it: \`klamm quota set ${entityFlags(quota)} ${config}=BYTES\`.`,
  }
}

/**
 * Describes the quotas that may be throttling the consumers of the `stalled` partitions, in one
 * sentence per quota. Quotas that name a user are left out.
 */
export function quotaNotes(
  observed: Observations,
  stalled: readonly ObservedPartition[],
): string[] {
  const quotas = new Set(usesOf(observed, stalled).map(({ quota }) => quota))
  return sentences(
    [...quotas].filter(({ user }) => user === undefined),
    quota =>
      `The \`consumer_byte_rate\` of ${entityText(quota)} is ${numberText(quota.bytesPerSecond)}; a throttled consumer pauses between fetches.`,
  )
}

function usesOf({ kind, quotas }: Observations, all: readonly ObservedPartition[]): QuotaUse[] {
  const named = new Set(quotas.map(({ user, clientId }) => JSON.stringify([user, clientId])))
  return [...Map.groupBy(all, ({ leaderId }) => leaderId).values()].flatMap(partitions => {
    const pairs = partitions.flatMap(partition =>
      [...new Set(partition.members.map(each => each.clientId))].map(id => ({ id, partition })),
    )
    const byClient = [...Map.groupBy(pairs, ({ id }) => id)]
    return quotas.flatMap((quota): QuotaUse[] => {
      if (kind === 'topic' || quota.clientId === undefined) {
        return [{ quota, partitions }]
      }
      const isFor = (id: string): boolean =>
        quota.clientId === null
          ? !named.has(JSON.stringify([quota.user, id]))
          : quota.clientId === id
      return byClient
        .filter(([id]) => isFor(id))
        .map(([, own]) => ({ quota, partitions: own.map(each => each.partition) }))
    })
  })
}

function entityText({ user, clientId }: Quota): string {
  const part = (what: string, name: Quota['user']): string[] =>
    name === undefined ? [] : [name === null ? `the default ${what}` : `${what} ${name}`]
  return [...part('user', user), ...part('client id', clientId)].join(' with ')
}

function entityFlags({ user, clientId }: Quota): string {
  const part = (flag: string, name: Quota['user']): string[] =>
    name === undefined ? [] : [`--${flag} ${shellWord(name ?? '')}`]
  return [...part('user', user), ...part('client-id', clientId)].join(' ')
}
