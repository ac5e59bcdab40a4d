// DescribeLogDirs (35, KIP-113): replica sizes and free disk space on this broker. Admin clients
// send it to every broker.
//
// v4 adds the volume size (KIP-827); v5 reports whether the directory is cordoned (KIP-1066). Klamm
// cordons the directory while the disk is full. A broker has only one data directory, so
// AlterReplicaLogDirs is not supported.

import {
  DescribeLogDirs,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
  errorCodes,
} from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import { deduplicate } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'metadata' | 'brokerId' | 'partitions' | 'staticConfigs' | 'disk'>
type Topic = DescribeLogDirsResponse['results'][number]['topics'][number]

export const describeLogDirs = handler({
  schema: DescribeLogDirs,
  versions: [0, 5],
  handle(needs: Needs, _context, { topics }) {
    const disk = needs.disk()
    // In-memory and elastic file systems can report more free space than a safe integer holds.
    const totalBytes = Math.min(disk.totalBytes, Number.MAX_SAFE_INTEGER)
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      results: [
        {
          errorCode: errorCodes.NONE,
          logDir: needs.staticConfigs.get('log.dirs') ?? 'memory',
          topics: topicsOf(needs, topics),
          totalBytes,
          usableBytes: totalBytes < disk.totalBytes ? totalBytes - disk.usedBytes : disk.freeBytes,
          isCordoned: disk.isFull,
        },
      ],
    }
  },
})

/** The requested topics that have a replica on this broker. */
function topicsOf(
  { metadata: { image }, partitions, brokerId }: Needs,
  asked: DescribeLogDirsRequest['topics'],
): Topic[] {
  const wanted =
    (asked && deduplicate(asked, ({ topic }) => topic)) ??
    image.topics.sortedNames().map(topic => ({ topic, partitions: undefined }))
  return wanted.flatMap(({ topic: name, partitions: asked }) => {
    const indexes = asked && new Set(asked)
    const topic = image.topics.byName(name)
    const found = (topic?.partitions ?? []).flatMap(({ replicas }, partitionIndex) => {
      if (!replicas.includes(brokerId)) return []
      if (indexes !== undefined && !indexes.has(partitionIndex)) return []
      const { partition } = partitions.find(topic?.id, undefined, partitionIndex)
      if (partition === undefined) return []
      const { log, highWatermark } = partition
      const offsetLag = Math.max(0, highWatermark - log.logEndOffset)
      return [{ partitionIndex, partitionSize: log.sizeBytes, offsetLag, isFutureKey: false }]
    })
    return found.length === 0 ? [] : [{ name, partitions: found }]
  })
}
