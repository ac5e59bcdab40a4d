// Log file rotation keeps the log file of a provisioned cluster from growing without bound.

import { appendFileSync, existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { LogRotation } from './log-rotation.ts'

const directory = temporaryDirectory()

test('an oversized log file is rotated, and writers continue in an empty file', async () => {
  const path = join(directory, 'supervisor.log')
  const clock = new TestClock()
  const keeper = new LogRotation({ path, maxBytes: 10, clock, log: silentLogger })
  appendFileSync(path, 'short\n')
  clock.advance(60_000)
  await expect.poll(() => clock.pendingTimers).toBe(1)
  expect(existsSync(`${path}.1`)).toBe(false)
  appendFileSync(path, 'and longer\n')
  clock.advance(60_000)
  await expect.poll(() => statSync(path).size).toBe(0)
  appendFileSync(path, 'later\n')
  expect([readFileSync(`${path}.1`, 'utf8'), readFileSync(path, 'utf8')]).toEqual([
    'short\nand longer\n',
    'later\n',
  ])
  await keeper[Symbol.asyncDispose]()
})
