// Tells health about standby replicas that have outlasted any ordinary deploy.

import type { CodedNotice } from '@klamm/protocol/health-codes'
import type { MetadataImage } from '../image/image.ts'
import { standbyResource } from './standby-marks.ts'
import { storedAutopilot } from './stored.ts'

/** The number of marks by broker id. Images share the marks, so each version is counted once. */
const counted = new WeakMap<object, ReadonlyMap<string, number>>()

export function keptCopyNotices(image: MetadataImage, brokerId: number): CodedNotice[] {
  if (!storedAutopilot(image).roles?.arrivals?.settled?.includes(brokerId)) return []
  const count = markCounts(image.configs.of('broker', standbyResource)).get(`${brokerId}`)
  if (count === undefined) return []
  const message =
    `this broker keeps standby replicas of ${count} partitions, in case a deploy removes the older ` +
    'instances. Stopping those frees their disks. If they stay, free the space with ' +
    "klamm config set broker '' klamm.autopilot.deploy.window.ms=MS, where MS is longer than any " +
    'deploy: older copies are then deleted'
  return [{ code: 'standby_replicas', message, isDegrading: false }]
}

function markCounts(marks: ReadonlyMap<string, string>): ReadonlyMap<string, number> {
  const known = counted.get(marks)
  if (known !== undefined) return known
  const counts = new Map<string, number>()
  for (const ids of marks.values())
    for (const id of ids.split(',')) counts.set(id, (counts.get(id) ?? 0) + 1)
  counted.set(marks, counts)
  return counts
}
