// How markers are packed into requests, and what is retried when one partition is slow.

import { silentLogger, untilAborted } from '@klamm/base/env'
import { errorCodes, type WriteTxnMarkersRequest } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { metadataOf } from '../../apis/testing/metadata.ts'
import { markerTimeoutMs } from '../../limits.ts'
import { settled } from '../../testing/turns.ts'
import { ManualClock } from '../runtime/testing/manual-clock.ts'
import { MarkerSender } from './marker-sender.ts'

const never = new AbortController().signal

/** Broker 2 leads all partitions of `t`, and cannot commit to `stalledIndex`. */
function senderTo(partitionCount: number, stalledIndex = -1) {
  const clock = new ManualClock()
  const indexes = Array.from({ length: partitionCount }, (_, i) => i)
  const { image } = metadataOf([{ name: 't', id: 't', leaders: indexes.map(() => 2) }])
  /** The partitions of each request. */
  const sent: number[][] = []
  const sender = new MarkerSender({
    clock,
    log: silentLogger,
    image: () => image,
    async request(_brokerId, request, signal) {
      const asked = request.markers.flatMap(({ topics }) => topics[0]?.partitionIndexes ?? [])
      sent.push(asked)
      if (asked.includes(stalledIndex)) await untilAborted(clock.sleep(markerTimeoutMs + 1), signal)
      return responseTo(request, stalledIndex)
    },
    onBug(error) {
      throw error
    },
  })
  const commit = (producerId: number): Promise<boolean> => {
    const epochs = { producerEpoch: 1, coordinatorEpoch: 1, transactionVersion: 2 }
    const marker = { producerId, isCommit: true, ...epochs } as const
    const partitions = new Map([['t', new Set(indexes)]])
    return sender.write({ transactionalId: `id-${producerId}`, marker, partitions }, never)
  }
  return { clock, sent, commit }
}

function responseTo({ markers }: WriteTxnMarkersRequest, stalledIndex: number) {
  const resultOf = (partitionIndex: number) => {
    const error = partitionIndex === stalledIndex ? 'REQUEST_TIMED_OUT' : 'NONE'
    return { partitionIndex, errorCode: errorCodes[error] }
  }
  return {
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => {
        return { name, partitions: partitionIndexes.map(resultOf) }
      }),
    })),
  }
}

test('markers are split into requests by partition count, but never within a transaction', async () => {
  const { sent, commit } = senderTo(1_200)
  expect(await Promise.all([1, 2, 3].map(commit))).toEqual([true, true, true])
  expect(sent.map(({ length }) => length)).toEqual([1_200, 1_200, 1_200])
})

test('only the marker of a stalled partition is sent again', async () => {
  const { clock, sent, commit } = senderTo(3, 1)
  void commit(1)
  await settled()
  for (let ms = 0; ms <= markerTimeoutMs + 1_000; ms += 500) {
    clock.advance(500)
    await settled()
  }
  expect(sent).toEqual([[0, 1, 2], [1]])
})
