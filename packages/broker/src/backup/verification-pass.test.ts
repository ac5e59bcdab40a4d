import type { ObjectRange, ObjectStore } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { emptyLog } from './core/catalogue.ts'
import { History } from './history.ts'
import { type PassPosition, VerificationPass } from './verification-pass.ts'

const claim = JSON.stringify({ format: 1, clusterId: 'c', storeId: 's' })

/** Two logs with a piece each in every one of `count` objects. */
async function pass(count: number, position?: PassPosition) {
  const reads: [string, ObjectRange][] = []
  const get = async (key: string, range: ObjectRange | undefined) => {
    if (range === undefined) return new TextEncoder().encode(claim)
    reads.push([key, range])
    return new Uint8Array(range.length)
  }
  const logAt = (position: number) => {
    const piece = { position, length: 10, crc: 0, sizeBytes: 10, maxTimestamp: -1, isFinal: true }
    const extentOf = (_: unknown, from: number) => {
      return { ...piece, object: `${from}`, from, to: from + 1, level: 0 }
    }
    return { ...emptyLog, endOffset: count, extents: Array.from({ length: count }, extentOf) }
  }
  const positions: PassPosition[] = []
  const fail = (): never => expect.unreachable()
  await new VerificationPass({
    history: new History({ get } as unknown as ObjectStore, 'h'),
    catalogue: new Map(Object.entries({ b: logAt(10), a: logAt(0) })),
    ...{ chain: [], position, signal: new AbortController().signal },
    ...{ onBadClaim: fail, onBadManifest: fail, onBadPiece: fail, onReturned: fail },
    paced: read => read(),
    mayDownload: () => false,
    onPosition: each => void positions.push(each),
  }).run()
  return { reads, positions }
}

test('an object with pieces of several logs costs one read of its last byte', async () => {
  const { reads } = await pass(2)
  expect(reads).toEqual(['0', '1'].map(name => [`h/data/${name}`, { position: 19, length: 1 }]))
})

test('a pass goes on from the position that an earlier one has reported', async () => {
  const { positions } = await pass(3_000)
  expect(positions).toEqual([
    { id: 'a', offset: 2_048 },
    { id: 'b', offset: 1_096 },
  ])
  const { reads } = await pass(3_000, positions[1])
  expect(reads.map(([key]) => key)).toEqual(
    Array.from({ length: 1_904 }, (_, i) => `h/data/${1_096 + i}`),
  )
})
