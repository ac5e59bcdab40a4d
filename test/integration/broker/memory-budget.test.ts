// The short form of `npm run suite -- memory`.

import { expect, test } from 'vitest'
import { prove } from '../../memory/proof.ts'

test.runIf(process.platform === 'linux')(
  'a broker with a small heap refuses every flood, stays within its budget, and restarts',
  async () => {
    const [broker] = await prove({ brokerCount: 1, heapMiB: 64, memoryMiB: 224, recordsMiB: 192 })
    expect(broker?.peakMiB).toBeLessThanOrEqual(224)
  },
)
