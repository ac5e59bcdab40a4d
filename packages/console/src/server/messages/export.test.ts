import { createLogger } from '@klamm/base/node'
import { TestClock } from '@klamm/base/testing'
import { KafkaError } from '@klamm/client'
import { expect, test } from 'vitest'
import { exportLimits, exportStream } from './export.ts'
import type { Found } from './search.ts'

/** Exports a search that finds two records in each step, and never ends unless it fails. */
function endless(limits: Partial<typeof exportLimits>, failAt = -1) {
  const counts = { steps: 0, ends: 0 }
  const clock = new TestClock()
  const record = { offset: 0, timestamp: 0, key: null, value: Buffer.from('v'), headers: [] }
  async function* steps(): AsyncGenerator<Found> {
    while (counts.steps++ !== failAt) {
      yield {
        records: [0, 1].map(partition => ({ partition, record })),
        remainders: [{ partition: 0, start: 0, end: 9, window: 1, fetchBytes: 1 }],
        stoppedBy: 'limit',
        skippedOffsets: 0,
        scanned: { records: 2, bytes: 100 },
        warnings: [],
      }
    }
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', 'denied')
  }
  const stream = exportStream({
    steps: steps(),
    view: { keyFormat: 'auto', valueFormat: 'auto' },
    limits: { ...exportLimits, ...limits },
    clock,
    closed: new AbortController().signal,
    onEnd: () => void counts.ends++,
    log: createLogger({ level: 'silent' }),
  })
  return { stream, counts, clock }
}

test.each([
  [{ records: 3 }, -1, 3, 'an export has at most 3 records'],
  [{ writtenBytes: 1 }, -1, 1, 'an export has at most 1 bytes'],
  [{ scannedBytes: 200 }, -1, 4, 'an export searches at most 200 bytes'],
  [{}, 1, 2, 'denied'],
])(
  'with %j and a failure at step %i, the last line says so',
  async (limits, failAt, count, why) => {
    const { stream, counts } = endless(limits, failAt)
    const lines = (await new Response(stream).text()).trimEnd().split('\n')
    expect([lines.length - 1, lines.at(-1)]).toEqual([count, JSON.stringify({ incomplete: [why] })])
    expect(counts.ends).toBe(1)
  },
)

test('an export reads only what the browser takes, and ends if that takes too long', async () => {
  const { stream, counts, clock } = endless({})
  const reader = stream.getReader()
  await reader.read()
  await clock.advance(exportLimits.ms)
  expect(counts).toEqual({ steps: 1, ends: 1 })
  expect(Buffer.from((await reader.read()).value ?? []).toString()).toContain('10 minutes')
})
