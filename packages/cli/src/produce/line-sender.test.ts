// Tests when lines are sent and which results are reported, using a producer whose responses the
// test controls.

import { KafkaError, type ProducerRecord } from '@klamm/client'
import { storedBefore } from '@klamm/client/internal'
import { expect, test } from 'vitest'
import { LineSender } from './line-sender.ts'
import { sizeLimits } from './target-topic.ts'

const target = { topic: 't', onFailure() {} }

async function afterFirstLine() {
  const sends: PromiseWithResolvers<never[]>[] = []
  const producer = {
    send(_record: ProducerRecord) {
      const response = Promise.withResolvers<never[]>()
      sends.push(response)
      return response.promise
    },
  }
  const options = { safeBytes: 2 ** 21, maxSafeBytes: 0, presumedBytes: 0, ...target }
  const sender = new LineSender(producer, options)
  const send = (line: number, bytes = 1) => sender.send(line, { value: '' }, bytes)
  const first = send(1)
  await expect.poll(() => sends.length).toBe(1)
  sends[0]?.resolve([])
  await first
  return { sender, sends, send }
}

test('the summary counts later lines that were stored, and those that may have been', async () => {
  const { sender, sends, send } = await afterFirstLine()
  for (const lines of [[2, 3, 4], [5]]) {
    for (const line of lines) expect(send(line)).toBeUndefined()
    sender.flush()
  }
  const denied = new KafkaError('TOPIC_AUTHORIZATION_FAILED', 'denied')
  const result = { topic: 't', partition: 0, offset: 1, timestamp: 0 }
  storedBefore.set(denied, [result, undefined, result])
  sends[2]?.reject(new KafkaError('ERR_DELIVERY_TIMEOUT', 'late'))
  sends[1]?.reject(denied)
  await expect.poll(() => sender.pending).toBe(0)
  expect(sender.failure).toMatchObject({ line: 3, error: { message: 'denied' } })
  expect(sender.summary(3)).toBe(
    'stopped at line 3: 3 records were stored in t, including later lines that were already ' +
      'sent, up to line 4, and 1 more record may have been stored',
  )
})

test('a large line is not sent when an earlier one fails', async () => {
  const { sends, send } = await afterFirstLine()
  void send(2)
  const large = send(3, 2 ** 22)
  sends[1]?.reject(new KafkaError('INVALID_RECORD', 'invalid'))
  await large
  expect(sends).toHaveLength(2)
})

test.each([
  [1, 25_000],
  [2 ** 20, 8],
])('with records of %i bytes reading pauses when %i are pending', async (bytes, expected) => {
  const { sender, send } = await afterFirstLine()
  let line = 2
  while (line < 50_000 && send(line, bytes) === undefined) line += 1
  expect(sender.pending).toBe(expected)
})

/** Returns how many lines were sent alone, so that the caller had to wait for their response. */
async function sentAlone(limitBytes: number | undefined, sizes: readonly number[]) {
  const options = { ...sizeLimits(limitBytes, false), ...target }
  const sender = new LineSender({ send: () => Promise.resolve([]) }, options)
  let count = 0
  for (const [i, bytes] of sizes.entries()) {
    const waiting = sender.send(i + 1, { value: '' }, bytes)
    if (waiting !== undefined) count += 1
    await waiting
  }
  return count
}

test('lines that keep growing are pipelined when the size limit is unknown', async () => {
  const sizes = Array.from({ length: 3_000 }, (_, i) => i + 1)
  expect(await sentAlone(undefined, sizes.slice(0, 20))).toBe(20)
  expect(await sentAlone(undefined, sizes)).toBeLessThan(50)
})

test('growing lines close to a known size limit are all sent alone', async () => {
  const sizes = Array.from({ length: 100 }, (_, i) => 900 + i)
  expect(await sentAlone(1_000, sizes)).toBe(100)
})
