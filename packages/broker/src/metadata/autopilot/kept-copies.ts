// Tells health about standby replicas that have outlasted any ordinary deploy.

import type { CodedNotice } from '@klamm/protocol/health-codes'
import type { MetadataImage } from '../image/image.ts'
import { standbyReplicas } from './standby-marks.ts'
import { storedAutopilot } from './stored.ts'

/** `bytesOf` is the size of the local replica. Takes time linear in the number of partitions. */
export function keptCopyNotices(
  image: MetadataImage,
  brokerId: number,
  bytesOf: (topicId: string, partition: number) => number,
): CodedNotice[] {
  if (!storedAutopilot(image).roles?.arrivals?.settled?.includes(brokerId)) return []
  const sizes = [...image.topics.values()].flatMap(topic =>
    topic.partitions.flatMap((_, index) =>
      standbyReplicas(image, topic, index).includes(brokerId) ? bytesOf(topic.id, index) : [],
    ),
  )
  if (sizes.length === 0) return []
  const mebibytes = Math.ceil(sizes.reduce((sum, bytes) => sum + bytes) / 2 ** 20)
  const message =
    `standby replicas take ${mebibytes} MiB on this broker, in case a deploy removes the older ` +
    'instances. Stopping those frees their disks. If they stay, free the space with ' +
    "klamm config set broker '' klamm.autopilot.deploy.window.ms=MS, where MS is longer than any " +
    'deploy: older copies are then deleted'
  return [{ code: 'standby_replicas', message, isDegrading: false }]
}
