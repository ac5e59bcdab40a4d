// How full a volume is.

import type { Broker } from '../../src/api/overview.ts'
import { bytes, percent } from '../lib/format.ts'
import { Meter } from './layout.tsx'

export function DiskUse({ disk }: Pick<Broker, 'disk'>) {
  if (disk === null || disk.totalBytes === 0) return null
  const { totalBytes, freeBytes } = disk
  const used = 1 - freeBytes / totalBytes
  const tone = used >= 0.95 ? 'bad' : used >= 0.85 ? 'warn' : 'info'
  return (
    <p class="labelled-meter muted small">
      <Meter fraction={used} tone={tone} label="Disk used" />
      {bytes(freeBytes)} free, {percent(used)} of {bytes(totalBytes)} used
    </p>
  )
}
