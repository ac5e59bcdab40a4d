// A test listener whose requests are numbers. The test decides when each one gets its response.

import { LocalNetwork, silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { unmetered } from '../../metrics/testing/unmetered.ts'
import { anonymous } from '../../security/principal.ts'
import type { Connection, ResponseChunks } from '../connection.ts'
import { ConnectionCounts } from '../connection-counts.ts'
import { BrokerListener, type BrokerListenerOptions } from '../listener.ts'
import { frameOf, RawClient } from './raw-client.ts'

const address = { kind: 'tcp', host: 'here', port: 1 } as const

interface Asked {
  readonly connection: Connection
  readonly request: number
  answer(chunks: ResponseChunks): void
  fail(error: Error): void
}

export async function listening(
  options: Partial<BrokerListenerOptions> = {},
  clock = new TestClock(),
) {
  const network = new LocalNetwork(clock)
  const asked: Asked[] = []
  let connections = 0
  const listener = await BrokerListener.open({
    kind: 'client',
    name: undefined,
    identify: () => ({ principal: anonymous }),
    connectionCounts: new ConnectionCounts(),
    network,
    address,
    clock,
    log: silentLogger,
    answer(connection, frame) {
      const { promise, resolve, reject } = Promise.withResolvers<ResponseChunks>()
      const request = new DataView(frame.buffer, frame.byteOffset).getInt32(0)
      asked.push({ connection, request, answer: resolve, fail: reject })
      return promise
    },
    nextConnectionId: () => ++connections,
    maxFrameBytes: 100 * 1024 * 1024,
    limits: undefined,
    admits: undefined,
    requestMemory: undefined,
    responseMemory: undefined,
    requestTurns: undefined,
    meter: unmetered,
    ...options,
  })
  return { clock, listener, asked, connect: () => RawClient.connect(network, clock, address) }
}

/** Encodes a request: a length prefix, then a payload that starts with `id`. */
export function request(id: number, bytes = 4): Uint8Array {
  const payload = new Uint8Array(bytes)
  new DataView(payload.buffer).setInt32(0, id)
  return frameOf(payload)
}

export const ids = (asked: readonly Asked[]): readonly number[] => asked.map(each => each.request)
