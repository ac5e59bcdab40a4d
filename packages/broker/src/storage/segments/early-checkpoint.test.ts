// Under a light load the batch index is saved in small parts, and under a high one no more often.

import { TestClock } from '@klamm/base/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { settled } from '../../testing/turns.ts'
import { CrashEngine } from '../testing/crash-engine.ts'
import { crashed, fill, open } from '../testing/filled-store.ts'
import { RebuildLog } from '../testing/rebuild-log.ts'
import { IndexFile } from './index-file.ts'

test('a checkpoint follows an eighth of the rows after the delay, and only then', async () => {
  const commit = vi.spyOn(IndexFile.prototype, 'commit')
  onTestFinished(() => commit.mockRestore())
  const [engine, clock] = [new CrashEngine(), new TestClock()]
  const log = (await open(engine, { clock, checkpointDelayMs: 1_000 })).log('a-0')
  const checkpointsAfter = async (batchCount: number, ms: number): Promise<number> => {
    fill(log, batchCount)
    await log.whenDurable(log.logEndOffset)
    clock.advance(ms)
    await settled()
    await commit.mock.results.at(-1)?.value
    return commit.mock.calls.length
  }
  expect(await checkpointsAfter(8_000, 60_000)).toBe(0)
  expect(await checkpointsAfter(200, 999)).toBe(0)
  expect(await checkpointsAfter(100, 1)).toBe(1)
  expect(await checkpointsAfter(100, 60_000)).toBe(1)
  expect(await checkpointsAfter(8_200, 1_000)).toBe(2)

  const rebuilds = new RebuildLog()
  const reopened = await open(await crashed(engine), { log: rebuilds })
  expect(reopened.log('a-0').logEndOffset).toBe(16_600)
  expect(rebuilds.reasons).toEqual([])
})
