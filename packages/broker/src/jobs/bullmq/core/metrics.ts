// BullMQ's metrics of finished jobs.

import type { BullmqCommands, FinishedState } from '@klamm/protocol/bullmq'
import { kinds } from '../../state/keys.ts'
import type { Store } from '../../state/store.ts'
import { metaOf } from './fields.ts'

const minuteMs = 60_000

/** A data point is the number of jobs that have finished in a minute. */
export function countInMetrics(
  store: Store,
  state: FinishedState,
  { now, dataPoints = 0 }: BullmqCommands['finish'][0],
): void {
  const meta = metaOf(store)
  const metrics = meta.metrics?.[state] ?? { count: 0, lastMs: now, lastCount: 0 }
  meta.metrics = { ...meta.metrics, [state]: metrics }
  const minutes = Math.floor(now / minuteMs) - Math.floor(metrics.lastMs / minuteMs)
  if (minutes > 0) {
    const idle = new Array<number>(Math.min(minutes, dataPoints) - 1).fill(0)
    const earlier = store.rows.read<number[]>(kinds.bullmqMetrics + state) ?? []
    const points = idle.concat(metrics.count - metrics.lastCount, earlier)
    store.rows.write(kinds.bullmqMetrics + state, points.slice(0, dataPoints))
    Object.assign(metrics, { lastMs: now, lastCount: metrics.count })
  }
  metrics.count += 1
}
