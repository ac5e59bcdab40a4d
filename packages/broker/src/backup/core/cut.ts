// Decides whether the brokers' reports and the controller's metadata describe one instant (BAK-1).
// The caller has made sure that all holds were in force when it took the metadata.

import { type MetadataImage, noLeader } from '../../metadata/index.ts'
import { logIdOf } from '../../partition/replica-id.ts'
import { type BrokerCut, type LogCut, RoundFailed } from './messages.ts'

export interface Cut {
  /** The leader epoch of every partition that is available. */
  readonly epochs: ReadonlyMap<string, number>
  /** The partitions that may differ from the last point, by their leader. */
  readonly reported: ReadonlyMap<number, readonly LogCut[]>
  /** The partitions of which no broker knows the committed end, each with the reason. */
  readonly unavailable: ReadonlyMap<string, string>
}

/** `epochs` are those of the last point. Throws RoundFailed. */
export function checkedCut(
  image: MetadataImage,
  brokers: ReadonlyMap<number, BrokerCut>,
  epochs: ReadonlyMap<string, number>,
): Cut {
  const logs = new Map<number, ReadonlyMap<string, LogCut>>()
  const reported = new Map<number, LogCut[]>()
  for (const [brokerId, cut] of brokers) {
    // A broker that knows later metadata may have committed records of a later leader epoch.
    if (cut.metadataOffset > image.position.offset) throw new RoundFailed('the metadata changed')
    logs.set(brokerId, new Map(cut.logs.map(log => [log.id, log])))
    reported.set(brokerId, [])
  }
  const now = new Map<string, number>()
  const unavailable = new Map<string, string>()
  for (const topic of image.topics.values()) {
    for (const [partitionIndex, { leader, leaderEpoch }] of topic.partitions.entries()) {
      const id = logIdOf({ topicId: topic.id, partitionIndex })
      const log = logs.get(leader)?.get(id)
      const known = log?.leaderEpoch ?? (brokers.get(leader)?.hasAll === false && epochs.get(id))
      const said = (problem: string) => `partition ${partitionIndex} of ${topic.name} ${problem}`
      if (leader === noLeader) unavailable.set(id, said('has no leader'))
      // This passes as soon as the broker has the controller's metadata.
      else if (known !== leaderEpoch) throw new RoundFailed(said('is changing its leader'))
      else if (log?.endOffset === -1) unavailable.set(id, said('waits for enough in-sync replicas'))
      else {
        now.set(id, leaderEpoch)
        if (log !== undefined) reported.get(leader)?.push(log)
      }
    }
  }
  return { epochs: now, reported, unavailable }
}
