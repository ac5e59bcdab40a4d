// Request dispatch, from frame to response: unknown APIs and versions, errors and forwarding.

import { assert, concatBytes, InvariantError } from '@klamm/base'
import { silentLogger, TimeoutError } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import {
  AllocateProducerIds,
  type ApiSchema,
  ApiVersions,
  CreateTopics,
  DecodeError,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  errorCodes,
  Fetch,
  Heartbeat,
  KafkaError,
  type RequestOf,
} from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import type { Connection } from '../network/connection.ts'
import { ClientQuotaUsage } from '../quota/client-quota-usage.ts'
import { TokenBucket } from '../quota/token-bucket.ts'
import { unrestricted } from '../security/authorization/access.ts'
import { anonymous, brokerPrincipal } from '../security/principal.ts'
import { advertised, buildApiVersionsResponse } from './advertised-versions.ts'
import { Dispatch, type DispatchOptions, raftMessageKey } from './dispatch.ts'
import { CloseConnection, type Handler, handler, noResponse } from './handler.ts'
import type { ClientRequest } from './interception.ts'

const heartbeatAnswer = { throttleTimeMs: 0, errorCode: 0 }

function heartbeat(handle: Handler<unknown, typeof Heartbeat>['handle']) {
  return handler({
    schema: Heartbeat,
    versions: [0, 4],
    handle,
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  })
}

const createTopics = handler({
  schema: CreateTopics,
  versions: [2, 7],
  runsOn: 'controller',
  handle: () => ({ throttleTimeMs: 7, topics: [] }),
  refuse: (_request, errorCode) => ({ throttleTimeMs: errorCode, topics: [] }),
})

const peersOnly = handler({
  schema: AllocateProducerIds,
  versions: [0, 0],
  runsOn: 'controller',
  allowedCallers: 'peer',
  handle: () => {
    throw new KafkaError('THROTTLING_QUOTA_EXCEEDED')
  },
  refuse: (_request, errorCode) => ({
    throttleTimeMs: 0,
    errorCode,
    producerIdStart: -1,
    producerIdLen: 0,
  }),
})

const versions = handler({
  schema: ApiVersions,
  versions: [0, 5],
  handle: () => buildApiVersionsResponse(0, []),
  refuse: () => buildApiVersionsResponse(0, []),
})

function dispatching(
  handlers: readonly Handler<unknown>[],
  options: Partial<DispatchOptions<unknown>> = {},
) {
  const onBug = vi.fn()
  const onPeerMessage = vi.fn()
  const dispatch = new Dispatch<unknown>({
    handlers,
    services: undefined,
    isController: () => true,
    pendingMetadata: { isWorthWaiting: false, whenApplied: async () => {} },
    clock: new TestClock(),
    log: silentLogger,
    accessOf: () => unrestricted,
    accountOf: () => undefined,
    onChange: () => undefined,
    forward: () => Promise.reject(new Error('not to be forwarded')),
    onPeerMessage,
    onBug,
    ...options,
  })
  return { dispatch, onBug, onPeerMessage }
}

function connectionOf(listener: 'client' | 'peer', abort = new AbortController()): Connection {
  const principal = listener === 'peer' ? brokerPrincipal : anonymous
  const { signal } = abort
  const parts = { listener, principal, id: 1, remoteAddress: 'there', signal, mute: vi.fn() }
  return parts as unknown as Connection
}

const client = connectionOf('client')
const peer = connectionOf('peer')

function frameOf<S extends ApiSchema>(
  schema: S,
  version: number,
  body: Partial<RequestOf<S>>,
): Uint8Array {
  const defaults = Object.entries(schema.request).map(([name, field]) => [name, field.default])
  const whole = { ...Object.fromEntries(defaults), ...body } as RequestOf<S>
  return concatBytes(encodeRequest(schema, version, 42, 'test', whole)).subarray(4)
}

const beat = frameOf(Heartbeat, 4, { groupId: 'g' })
const create = frameOf(CreateTopics, 7, {})

async function answerOf<S extends ApiSchema>(
  schema: S,
  version: number,
  answer: Promise<readonly Uint8Array[] | undefined>,
) {
  const frame = concatBytes((await answer) ?? []).subarray(4)
  return decodeResponse(schema, version, frame)
}

test('passes a request and its version to the handler, and echoes the correlation id', async () => {
  const handle = vi.fn(() => heartbeatAnswer)
  const { dispatch } = dispatching([heartbeat(handle)])
  const answer = dispatch.answer(client, beat)
  expect(handle).toHaveBeenCalledOnce()
  expect(await answerOf(Heartbeat, 4, answer)).toEqual({
    correlationId: 42,
    body: heartbeatAnswer,
  })
  const [, context, request] = handle.mock.calls[0] as never[]
  expect(context).toMatchObject({ apiVersion: 4, clientId: 'test', correlationId: 42 })
  expect(request).toMatchObject({ groupId: 'g' })
})

test('responds in version 0 to an ApiVersions request with an unsupported version', async () => {
  const { dispatch } = dispatching([versions, heartbeat(() => heartbeatAnswer), peersOnly])
  const frame = frameOf(ApiVersions, 4, {})
  new DataView(frame.buffer, frame.byteOffset).setInt16(2, 99)
  const { correlationId, body } = await answerOf(ApiVersions, 0, dispatch.answer(client, frame))
  expect(correlationId).toBe(42)
  expect(body).toMatchObject({
    errorCode: errorCodes.UNSUPPORTED_VERSION,
    apiKeys: [
      { apiKey: 18, minVersion: 0, maxVersion: 5 },
      { apiKey: 12, minVersion: 0, maxVersion: 4 },
    ],
  })
})

test.each([
  ['an unknown key', 9_999, 0],
  ['a version that is not served', Heartbeat.key, 5],
  ['a raft message', raftMessageKey, 0],
])('%s closes the client’s connection', async (_what, key, version) => {
  const { dispatch, onBug, onPeerMessage } = dispatching([
    heartbeat(() => heartbeatAnswer),
    peersOnly,
  ])
  const frame = beat.slice()
  new DataView(frame.buffer).setInt16(0, key)
  new DataView(frame.buffer).setInt16(2, version)
  await expect(dispatch.answer(client, frame)).rejects.toThrow(DecodeError)
  expect(onBug).not.toHaveBeenCalled()
  expect(onPeerMessage).not.toHaveBeenCalled()
})

function refusing() {
  const [clock, warn] = [new TestClock(), vi.fn()]
  const oldFetch = handler({ schema: Fetch, versions: [4, 18], handle: vi.fn(), refuse: vi.fn() })
  const handlers = [oldFetch, heartbeat(() => heartbeatAnswer), createTopics, peersOnly]
  const { dispatch } = dispatching(handlers, { clock, log: { ...silentLogger, warn } })
  const send = async (key: number, version: number, clientId = 'billing', from = client) => {
    const frame = concatBytes(encodeRequest(ApiVersions, 0, 1, clientId, noSoftware)).slice(4)
    new DataView(frame.buffer).setInt16(0, key)
    new DataView(frame.buffer).setInt16(2, version)
    // The last byte ends the header of a flexible version.
    const answer = dispatch.answer(from, Uint8Array.of(...frame, 0))
    await expect(answer).rejects.toThrow('is not supported')
  }
  return { clock, warn, send }
}

const noSoftware = {} as RequestOf<typeof ApiVersions>

test.each([
  [Fetch, 3, /^.*Fetch version 3 is not .* 4 to 18, and does not convert .*upgrade the client/],
  [CreateTopics, 1, /CreateTopics version 1 is not supported.* 2 to 7; upgrade the client/],
  [Heartbeat, 5, /Heartbeat version 5 is not supported.* 0 to 4; lower the client's/],
  [AllocateProducerIds, 0, /does not serve this API to clients/],
])('a refused request is logged with its client and a remedy (%#)', async (api, version, text) => {
  const { warn, send } = refusing()
  await send(api.key, version)
  const fields = { clientId: 'billing', remote: 'there', api: api.name, apiVersion: version }
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(text), fields)
})

test('each client and API gets one warning an hour, and all together get 100', async () => {
  const { clock, warn, send } = refusing()
  for (const version of [3, 3, 2]) await send(Fetch.key, version)
  await send(9_999, 0)
  await send(Fetch.key, 3, 'broker', peer)
  expect(warn).toHaveBeenCalledTimes(1)
  await send(Heartbeat.key, 5)
  expect(warn).toHaveBeenCalledTimes(2)
  for (let i = 0; i < 150; i++) await send(Fetch.key, 3, `client-${i}`)
  expect(warn).toHaveBeenCalledTimes(100)
  clock.advance(3_600_000)
  await send(Fetch.key, 3)
  expect(warn).toHaveBeenCalledTimes(101)
})

test('treats inter-broker APIs as unsupported on client connections', async () => {
  const { dispatch } = dispatching([peersOnly])
  const frame = frameOf(AllocateProducerIds, 0, {})
  await expect(dispatch.answer(client, frame)).rejects.toThrow('is not supported')
})

test.each([[0], [3], [7]])('rejects a request that is truncated to %i bytes', async length => {
  const { dispatch, onBug } = dispatching([heartbeat(() => heartbeatAnswer)])
  await expect(dispatch.answer(client, beat.slice(0, length))).rejects.toThrow(DecodeError)
  await expect(dispatch.answer(peer, beat.slice(0, length))).rejects.toThrow(DecodeError)
  expect(onBug).not.toHaveBeenCalled()
})

test('a truncated request body closes the connection and is not reported as a bug', async () => {
  const { dispatch, onBug } = dispatching([heartbeat(() => heartbeatAnswer)])
  await expect(dispatch.answer(client, beat.slice(0, -4))).rejects.toThrow(DecodeError)
  expect(onBug).not.toHaveBeenCalled()
})

test('passes on Raft messages from brokers, and sends no response', async () => {
  const { dispatch, onPeerMessage } = dispatching([])
  const frame = Uint8Array.of(raftMessageKey >> 8, raftMessageKey & 0xff, 1)
  await expect(dispatch.answer(peer, frame)).resolves.toBeUndefined()
  expect(onPeerMessage).toHaveBeenCalledExactlyOnceWith(frame)
})

test('turns a KafkaError into an error response', async () => {
  const refusing = heartbeat(() => Promise.reject(new KafkaError('NOT_COORDINATOR')))
  const { dispatch, onBug } = dispatching([refusing])
  const { body } = await answerOf(Heartbeat, 4, dispatch.answer(client, beat))
  expect(body.errorCode).toBe(errorCodes.NOT_COORDINATOR)
  expect(onBug).not.toHaveBeenCalled()
})

test('reports any other exception as a bug', async () => {
  const error = new TypeError('of undefined')
  const { dispatch, onBug } = dispatching([heartbeat(() => Promise.reject(error))])
  await expect(dispatch.answer(client, beat)).rejects.toBe(error)
  expect(onBug).toHaveBeenCalledExactlyOnceWith(error)
})

test('a handler may throw CloseConnection, which is not reported as a bug', async () => {
  const error = new CloseConnection('acks=0')
  const { dispatch, onBug } = dispatching([heartbeat(() => Promise.reject(error))])
  await expect(dispatch.answer(client, beat)).rejects.toBe(error)
  expect(onBug).not.toHaveBeenCalled()
})

test('after the client disconnects, reports only invariant violations as bugs', async () => {
  const abort = new AbortController()
  abort.abort(new Error('closed'))
  const gone = connectionOf('client', abort)
  const failing = (error: Error) => dispatching([heartbeat(() => Promise.reject(error))])
  const harmless = failing(new Error('closed'))
  await expect(harmless.dispatch.answer(gone, beat)).rejects.toThrow('closed')
  expect(harmless.onBug).not.toHaveBeenCalled()
  const broken = failing(new InvariantError('always true'))
  await expect(broken.dispatch.answer(gone, beat)).rejects.toThrow('always true')
  expect(broken.onBug).toHaveBeenCalledOnce()
})

test('an active interceptor gets the requests of clients, but not of brokers', async () => {
  const handle = vi.fn(() => heartbeatAnswer)
  const answer = vi.fn((request: ClientRequest) => request.refuse('REBALANCE_IN_PROGRESS'))
  const interceptor = { isActive: true, answer }
  const lookup = { topicName: () => undefined, fetchSession: () => [], shareSession: () => [] }
  const { dispatch } = dispatching([heartbeat(handle)], { interception: { interceptor, lookup } })
  const errorCodeFor = async (sender: Connection) =>
    (await answerOf(Heartbeat, 4, dispatch.answer(sender, beat))).body.errorCode
  expect(await errorCodeFor(client)).toBe(errorCodes.REBALANCE_IN_PROGRESS)
  expect(handle).not.toHaveBeenCalled()
  expect(await errorCodeFor(peer)).toBe(errorCodes.NONE)
  interceptor.isActive = false
  expect(await errorCodeFor(client)).toBe(errorCodes.NONE)
  expect(answer).toHaveBeenCalledOnce()
})

test('sends no response if the handler returns noResponse', async () => {
  const { dispatch } = dispatching([heartbeat(() => noResponse)])
  await expect(dispatch.answer(client, beat)).resolves.toBeUndefined()
})

test('forwards controller requests unchanged, unless this broker is the controller', async () => {
  const response = concatBytes(
    encodeResponse(CreateTopics, 7, 42, { throttleTimeMs: 9, topics: [] }),
  )
  const forward = vi.fn(() => Promise.resolve(response.subarray(4)))
  let isController = false
  const { dispatch } = dispatching([createTopics], { forward, isController: () => isController })
  const forwarded = await answerOf(CreateTopics, 7, dispatch.answer(client, create))
  expect(forwarded).toMatchObject({ correlationId: 42, body: { throttleTimeMs: 9 } })
  const handler = expect.objectContaining({ isIdempotent: true })
  expect(forward).toHaveBeenCalledExactlyOnceWith(create, expect.anything(), handler)
  isController = true
  const { body } = await answerOf(CreateTopics, 7, dispatch.answer(client, create))
  expect(body.throttleTimeMs).toBe(7)
  expect(forward).toHaveBeenCalledOnce()
})

test('rejects other requests until SASL authentication completes, and accepts raw tokens', async () => {
  const steps: [string, unknown][] = []
  const state = { expectsRawToken: false }
  const sasl = {
    allows: (apiKey: number) => apiKey === 18,
    get expectsRawToken() {
      return state.expectsRawToken
    },
    authenticate: async (token: Uint8Array) => {
      steps.push(['token', [...token]])
      return { errorCode: token[0] === 1 ? 0 : 58, authBytes: Uint8Array.of(9) }
    },
  }
  const stranger = { ...client, sasl } as unknown as Connection
  const { dispatch } = dispatching([heartbeat(() => heartbeatAnswer), versions])
  await expect(dispatch.answer(stranger, beat)).rejects.toThrow('before SASL authentication')
  expect(await dispatch.answer(stranger, frameOf(ApiVersions, 0, {}))).toBeDefined()
  state.expectsRawToken = true
  const answer = concatBytes((await dispatch.answer(stranger, Uint8Array.of(1, 2))) ?? [])
  expect([...answer]).toEqual([0, 0, 0, 1, 9])
  await expect(dispatch.answer(stranger, Uint8Array.of(2))).rejects.toThrow('authentication failed')
  expect(steps).toHaveLength(2)
})

test('returns NOT_CONTROLLER to another broker instead of forwarding its request', async () => {
  const { dispatch } = dispatching([peersOnly], { isController: () => false })
  const frame = frameOf(AllocateProducerIds, 0, {})
  const { body } = await answerOf(AllocateProducerIds, 0, dispatch.answer(peer, frame))
  expect(body).toMatchObject({ errorCode: errorCodes.NOT_CONTROLLER })
})

test('does not forward a malformed request', async () => {
  const forward = vi.fn()
  const { dispatch } = dispatching([createTopics], { forward, isController: () => false })
  await expect(dispatch.answer(client, create.slice(0, -3))).rejects.toThrow(DecodeError)
  expect(forward).not.toHaveBeenCalled()
})

test('returns REQUEST_TIMED_OUT if the controller does not respond', async () => {
  const forward = () => Promise.reject(new KafkaError('REQUEST_TIMED_OUT'))
  const { dispatch } = dispatching([createTopics], { forward, isController: () => false })
  const { body } = await answerOf(CreateTopics, 7, dispatch.answer(client, create))
  expect(body.throttleTimeMs).toBe(errorCodes.REQUEST_TIMED_OUT)
  const late = () => Promise.reject(new TimeoutError('nobody expected this'))
  const other = dispatching([createTopics], { forward: late, isController: () => false })
  await expect(other.dispatch.answer(client, create)).rejects.toThrow(TimeoutError)
  expect(other.onBug).toHaveBeenCalledOnce()
})

test('responds to a forwarded request with a full frame and the client’s correlation id', async () => {
  const { dispatch } = dispatching([createTopics, heartbeat(() => heartbeatAnswer), peersOnly])
  const context = connectionOf('client') as never
  const frame = await dispatch.handleForwarded(create, context)
  expect(decodeResponse(CreateTopics, 7, frame).correlationId).toBe(42)
  // Non-controller APIs and inter-broker APIs cannot be forwarded.
  for (const other of [beat, frameOf(AllocateProducerIds, 0, {})]) {
    await expect(dispatch.handleForwarded(other, context)).rejects.toMatchObject({
      errorName: 'INVALID_REQUEST',
    })
  }
})

test('only the active controller handles forwarded requests', async () => {
  const { dispatch } = dispatching([createTopics], { isController: () => false })
  await expect(dispatch.handleForwarded(create, client as never)).rejects.toMatchObject({
    errorName: 'NOT_CONTROLLER',
  })
})

test.each([
  [true, 'NOT_CONTROLLER'],
  [false, 'REQUEST_TIMED_OUT'],
] as const)(
  'if the controller resigns before the commit, a request with isIdempotent=%s gets %s',
  async (isIdempotent, errorName) => {
    const handle = () => Promise.reject(new KafkaError('REQUEST_TIMED_OUT'))
    const { dispatch } = dispatching([{ ...createTopics, isIdempotent, handle }])
    const { body } = await answerOf(CreateTopics, 7, dispatch.answer(client, create))
    expect(body.throttleTimeMs).toBe(errorCodes[errorName])
    const context = connectionOf('client') as never
    const forwarded = dispatch.handleForwarded(create, context)
    // An idempotent request is retried on the next controller. Otherwise the client gets the error.
    if (isIdempotent) await expect(forwarded).rejects.toMatchObject({ errorName })
    else {
      const told = decodeResponse(CreateTopics, 7, await forwarded).body
      expect(told.throttleTimeMs).toBe(errorCodes[errorName])
    }
  },
)

test('a local call returns the same error response as a request from another broker', async () => {
  const { dispatch } = dispatching([peersOnly])
  const { signal } = new AbortController()
  const own = await dispatch.call(AllocateProducerIds, 0, { brokerId: 1, brokerEpoch: 1 }, signal)
  expect(own.errorCode).toBe(errorCodes.THROTTLING_QUOTA_EXCEEDED)
  const frame = frameOf(AllocateProducerIds, 0, {})
  const { body } = await answerOf(AllocateProducerIds, 0, dispatch.answer(peer, frame))
  expect(body).toEqual(own)
})

test('advertises Produce from version 0, although it is supported only from version 3', () => {
  const apiKeys = advertised([
    { schema: { key: 0 }, versions: [3, 13], allowedCallers: 'anyone' },
  ] as never)
  expect(apiKeys).toEqual([{ apiKey: 0, minVersion: 0, maxVersion: 13 }])
})

test('a client over its quota gets the throttle time immediately, and is muted that long', async () => {
  const account = new ClientQuotaUsage({
    produced: [],
    fetched: [],
    requestTimeMs: new TokenBucket(1, 10, 0),
    changed: undefined,
    maxThrottleMs: 10_000,
  })
  const clock = new TestClock()
  const accountOf = vi.fn(() => account)
  const handle = () => {
    clock.advance(12)
    return heartbeatAnswer
  }
  const { dispatch } = dispatching([heartbeat(handle)], { clock, accountOf })
  const mute = vi.fn()
  const answer = dispatch.answer({ ...client, mute } as unknown as Connection, beat)
  expect(await answerOf(Heartbeat, 4, answer)).toEqual({
    correlationId: 42,
    body: { ...heartbeatAnswer, throttleTimeMs: 2_000 },
  })
  expect(mute).toHaveBeenCalledExactlyOnceWith(2_000)
  expect(accountOf).toHaveBeenCalledExactlyOnceWith({ type: 'User', name: 'ANONYMOUS' }, 'test')
  await dispatch.answer(peer, beat)
  expect(accountOf).toHaveBeenCalledOnce()
})

test('mutes a client that the controller throttles, whether it is local or remote', async () => {
  for (const isController of [true, false]) {
    const connection = connectionOf('client')
    const account = new ClientQuotaUsage({
      produced: [],
      fetched: [],
      requestTimeMs: undefined,
      changed: undefined,
      maxThrottleMs: 10_000,
    })
    const answer = { throttleTimeMs: 7, topics: [] }
    const { dispatch } = dispatching([createTopics], {
      isController: () => isController,
      accountOf: () => account,
      forward: async () => concatBytes(encodeResponse(CreateTopics, 7, 42, answer)).subarray(4),
    })
    const { body } = await answerOf(CreateTopics, 7, dispatch.answer(connection, create))
    expect(body).toEqual(answer)
    expect(connection.mute).toHaveBeenCalledExactlyOnceWith(7)
  }
})

test.each([
  ['a handler', (): never => assert(false, 'broken') as never],
  ['encoding a response', () => ({ ...heartbeatAnswer, errorCode: 0n as unknown as number })],
])(
  'a bug in %s is logged as an error with the API name, at a limited rate',
  async (_where, handle) => {
    const error = vi.fn()
    const clock = new TestClock()
    const { dispatch } = dispatching([heartbeat(handle)], {
      clock,
      log: { ...silentLogger, error },
    })
    for (let i = 0; i < 3; i++) await expect(dispatch.answer(client, beat)).rejects.toThrow()
    clock.advance(10_000)
    await expect(dispatch.answer(client, beat)).rejects.toThrow()
    expect(error.mock.calls).toEqual(
      [0, 2].map(suppressed => [
        'Heartbeat request failed with an internal error',
        expect.objectContaining({ api: 'Heartbeat', suppressed, error: expect.any(Error) }),
      ]),
    )
  },
)
