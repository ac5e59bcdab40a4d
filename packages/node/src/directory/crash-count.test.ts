import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { countStart } from './crash-count.ts'

test('only a start after a crash counts, and a damaged file starts the count anew', () => {
  const directory = temporaryDirectory()
  const start = () => countStart(directory, silentLogger)
  expect([start().count, start().count]).toEqual([0, 1])
  start().stoppedInOrder()
  expect(start().count).toBe(2)
  writeFileSync(join(directory, '.restarts'), Buffer.alloc(100, 0xff))
  expect(start().count).toBe(0)
  expect(countStart(join(directory, 'missing'), silentLogger).count).toBe(0)
})
