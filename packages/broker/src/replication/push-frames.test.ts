import { concatBytes, totalBytes } from '@klamm/base'
import { DecodeError } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { decodeProgress, decodePushes, encodeProgress, encodePushes } from './push-frames.ts'

function frameOf(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = concatBytes(chunks)
  expect(Buffer.from(bytes).readInt32BE()).toBe(bytes.length - 4)
  return bytes.subarray(4)
}

const fetch = { fetchOffset: 2 ** 40, lastFetchedEpoch: -1 }
const opening = {
  topicId: 'a'.repeat(22),
  partitionIndex: 7,
  currentLeaderEpoch: 3,
  logStartOffset: 9,
}
const progress = {
  replicaId: 2,
  brokerEpoch: 2 ** 33,
  windowBytes: 1_000,
  messages: [
    { kind: 'open', stream: 1, ...fetch, ...opening },
    { kind: 'ack', stream: 2, ...fetch },
    { kind: 'close', stream: 3 },
  ],
} as const

test("a follower's frame reads back, and no part of it does but whole messages", () => {
  const frame = frameOf(encodeProgress(progress))
  expect(decodeProgress(frame)).toEqual(progress)
  const counts: number[] = []
  for (let length = 0; length < frame.length; length++) {
    try {
      counts.push(decodeProgress(frame.subarray(0, length)).messages.length)
    } catch (error) {
      expect(error).toBeInstanceOf(DecodeError)
    }
  }
  expect(counts).toEqual([0, 1, 2])
})

test.each([[[0]], [[10, 5_000, 10]], [[5_000, 5_000]], [[10, 0, 10]]])(
  'pushes of %j bytes read back',
  sizes => {
    const pushes = sizes.map((size, stream) => {
      const batches = [new Uint8Array(size / 2).fill(stream), new Uint8Array(size / 2).fill(9)]
      return { stream, fromOffset: size - 1, highWatermark: 2 ** 40, batches }
    })
    const chunks = encodePushes(
      pushes.map(each => ({ ...each, sizeBytes: totalBytes(each.batches) })),
    )
    const read = decodePushes(frameOf(chunks)).map(each => ({
      ...each,
      batches: [...each.batches],
    }))
    expect(read).toEqual(pushes.map(each => ({ ...each, batches: [...concatBytes(each.batches)] })))
  },
)
