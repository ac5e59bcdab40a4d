// Collects what a broker adds to the health of its cluster, for its report and for DescribeCluster.

import { recoveryGapConfig } from '@klamm/protocol/cluster-health'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import { keptCopyNotices, type MetadataImage } from '../metadata/index.ts'
import type { DiskMonitor } from '../storage/disk/disk-monitor.ts'
import type { BrokerOptions } from './broker-options.ts'

type Sources = Record<'disk' | 'retentionHolds', Pick<DiskMonitor, 'notices'>>

export function healthNotices(
  { brokerId, notices }: Pick<BrokerOptions, 'brokerId' | 'notices'>,
  image: MetadataImage,
  { disk, retentionHolds }: Sources,
): CodedNotice[] {
  const copies = keptCopyNotices(image, brokerId)
  const own = [...(notices?.() ?? []), ...disk.notices, ...retentionHolds.notices, ...copies].map(
    each => ({
      ...each,
      message: `broker ${brokerId}: ${each.message}`,
    }),
  )
  const gap = image.configs.of('broker', '').get(recoveryGapConfig)
  if (!gap) return own
  const remedy = 'Restore or repeat what is missing, then run `klamm cluster accept-loss --yes`'
  const message = `the cluster was recovered from one disk. ${gap} ${remedy}`
  return [{ code: 'recovery_gap', message, isDegrading: true }, ...own]
}
