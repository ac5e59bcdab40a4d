import { chmodSync, mkdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test, vi } from 'vitest'
import { keepPrivate } from './private-directory.ts'

test.each([
  ['that is empty keeps only its group', 0o755, '.lock', 0o775, 0o770, 0],
  ['with data is reported', 0o755, 'meta', 0o755, 0o755, 1],
  ['below a private one is not reported', 0o700, 'meta', 0o755, 0o755, 0],
  ['for all users is reported', 0o755, '.lock', 0o1777, 0o1777, 1],
])('an open directory %s', (_name, parentMode, entry, before, after, warnings) => {
  // TMPDIR may be private.
  const parent = temporaryDirectory('/tmp')
  const directory = join(parent, 'data')
  mkdirSync(join(directory, entry), { recursive: true })
  chmodSync(parent, parentMode)
  chmodSync(directory, before)
  const warn = vi.fn()
  keepPrivate(directory, { ...silentLogger, warn })
  expect(statSync(directory).mode & 0o7777).toBe(after)
  expect(warn).toHaveBeenCalledTimes(warnings)
})
