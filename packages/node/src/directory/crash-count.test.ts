import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLogger } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { countStart } from './crash-count.ts'

test('only a start after a crash counts, and a damaged file starts the count anew', () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'klamm-crashes-'))
  const start = () => countStart(directory.path, silentLogger)
  expect([start().count, start().count]).toEqual([0, 1])
  start().stoppedInOrder()
  expect(start().count).toBe(2)
  writeFileSync(join(directory.path, '.restarts'), Buffer.alloc(100, 0xff))
  expect(start().count).toBe(0)
  expect(countStart(join(directory.path, 'missing'), silentLogger).count).toBe(0)
})
