// Chart data for any Kafka cluster, obtained through the Kafka protocol: end offsets, request
// round-trip times and disk usage.

import type { UserContext } from '../context.ts'
import { offsetsOf } from '../topics.ts'
import type { Sample, Source } from './history.ts'
import { surveyOf } from './survey.ts'

const charts: Source['charts'] = [
  {
    id: 'records',
    title: 'Records in',
    description:
      'How fast end offsets grow, including transaction markers. ' +
      'Covers only topics on which you have Describe permission.',
    unit: 'records/s',
  },
  {
    id: 'latency',
    title: 'Round trip from the console',
    description: "One small request to each broker. This is not your clients' produce latency.",
    unit: 'ms',
  },
  {
    id: 'disk',
    title: 'Disk used',
    description: 'Used space that each broker reports for the volumes of its log directories.',
    unit: 'bytes',
  },
]

export function protocolSource(user: UserContext): Source {
  let last = { atMs: 0, ends: new Map<string, number>() }
  const sample = async (): Promise<Sample> => {
    const { brokers, topics, failure } = await surveyOf(user)
    const partitions = topics
      .filter(({ isInternal }) => !isInternal)
      .flatMap(({ name: topic, partitions }) => {
        return partitions.map(each => ({
          topic,
          partition: each.partitionIndex,
          leaderId: each.leaderId,
        }))
      })
    const offsets = await offsetsOf(user, partitions, 'latest')
    const now = { atMs: user.clock.monotonicMs(), ends: new Map<string, number>() }
    let added = 0
    for (const [i, { topic, partition }] of partitions.entries()) {
      const key = `${topic} ${partition}`
      const end = offsets[i]
      if (end === undefined) continue
      now.ends.set(key, end)
      // Count a partition only if both samples include it. Clamp the growth at zero, because the
      // offsets of a re-created topic start again at 0.
      added += Math.max(0, end - (last.ends.get(key) ?? end))
    }
    const isKnown = last.atMs > 0 && failure === undefined
    const rate = isKnown ? (1_000 * added) / (now.atMs - last.atMs) : null
    last = now
    const used = brokers.flatMap(({ brokerId, disk }): [string, number][] => {
      return disk === undefined ? [] : [[`broker ${brokerId}`, disk.totalBytes - disk.freeBytes]]
    })
    return {
      records: new Map([['in', rate]]),
      latency: new Map(brokers.map(each => [`broker ${each.brokerId}`, each.roundTripMs ?? null])),
      disk: new Map(used),
    }
  }
  return { name: 'protocol', charts, sample }
}
