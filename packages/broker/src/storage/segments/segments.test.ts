// The size of a segment follows the live data of the store.

import { silentLogger } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { CrashEngine } from '../testing/crash-engine.ts'
import { fill, open } from '../testing/filled-store.ts'
import { rowBytes } from './batch-row.ts'
import { Segments, segmentIds } from './segments.ts'

const mebibyte = 1024 * 1024

test('a segment is rolled at a sixteenth of the live bytes, between 32 MiB and the maximum', () => {
  const segments = new Segments(new CrashEngine(), 256 * mebibyte, silentLogger)
  const batchBytes = (mebibytes: number): number => mebibytes * mebibyte - rowBytes
  const rolledAt = [segments.rollBytes()]
  for (const [id, mebibytes] of [256, 768, 8_192].entries()) {
    segments.add(id, 0)
    segments.retain(id, batchBytes(mebibytes))
    rolledAt.push(segments.rollBytes())
  }
  segments.release(2, batchBytes(8_192), 1)
  rolledAt.push(segments.rollBytes())
  expect(rolledAt.map(bytes => bytes / mebibyte)).toEqual([32, 32, 64, 256, 64])
})

test('a store with little data starts its second segment after 32 MiB', async () => {
  const engine = new CrashEngine()
  const log = (await open(engine)).log('events-0')
  const segmentsAfter = async (mebibytes: number): Promise<number[]> => {
    fill(log, mebibytes, mebibyte)
    await log.whenDurable(log.logEndOffset)
    return segmentIds(engine.list())
  }
  expect(await segmentsAfter(20)).toEqual([0])
  expect(await segmentsAfter(20)).toEqual([0, 1])
})
