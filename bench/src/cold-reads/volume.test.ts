// A slow machine only makes these reads slower, so the tests have no upper limits.

import { randomBytes } from 'node:crypto'
import { statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { loadGlibc } from '@klamm/base/glibc'
import { beforeAll, describe, expect, test } from 'vitest'
import { Volume } from './volume.ts'

const [directory, data] = [temporaryDirectory(), temporaryDirectory()]
const path = join(data, 'log')
/** ext4 and XFS. Other file systems may have no disk, or refuse RWF_NOWAIT. */
const isSuitable =
  loadGlibc() !== undefined && [0xef53, 0x5846_5342].includes(statfsSync(data).type)

describe.runIf(isSuitable).each([
  { limit: '3,000 reads a second', count: 600, bytes: 4_096, minMs: 200 },
  { limit: '125 MB a second', count: 100, bytes: 131_072, minMs: 104 },
])('the limit of $limit', ({ count, bytes, minMs }) => {
  let volume: Volume
  beforeAll(() => {
    volume = Volume.build(directory)
    writeFileSync(path, randomBytes(2 * count * bytes))
  })

  test.each(['advice and reads', 'advice and attempts', 'attempts'])(
    'holds for %s through koffi',
    async how => {
      using _source = await volume.readFrom('volume', data)
      const before = volume.counts
      const args = [join(import.meta.dirname, 'probe-main.ts'), path, how, `${count}`, `${bytes}`]
      const { stdout } = await execute(process.execPath, args, { env: volume.env })
      const { ms, areAllThere } = JSON.parse(stdout)
      expect(ms).toBeGreaterThan(minMs)
      expect(areAllThere).toBe(true)
      expect(volume.counts.bytes - before.bytes).toBeGreaterThanOrEqual(count * bytes)
    },
  )
})
