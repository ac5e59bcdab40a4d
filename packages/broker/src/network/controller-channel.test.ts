// Tests controller discovery, retries after a controller change, and timeouts.

import { seededRandom } from '@klamm/base'
import { NetworkError } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { errorCodes, Heartbeat, KafkaError, type ResponseOf } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import { maxForwardedBytes } from '../limits.ts'
import { anonymous } from '../security/principal.ts'
import { settled } from '../testing/turns.ts'
import { ControllerChannel } from './controller-channel.ts'
import type { PeerChannels } from './peer-channels.ts'

type Answer = ResponseOf<typeof Heartbeat>

const body = { groupId: 'g', generationId: 1, memberId: 'm', groupInstanceId: null }
const fine: Answer = { throttleTimeMs: 0, errorCode: 0 }
/** Not idempotent, like CreateTopics, whose retry could fail because the topic now exists. */
const once = { isIdempotent: false }
const notController: Answer = { throttleTimeMs: 0, errorCode: errorCodes.NOT_CONTROLLER }

function from(signal: AbortSignal) {
  return { principal: anonymous, remoteAddress: '10.0.0.1:1', signal }
}

/** The channel of broker 1. `remote` responds for the other brokers, `local` for broker 1. */
function channelOf(remote: (brokerId: number) => Promise<unknown>, local = remote) {
  const clock = new TestClock()
  const abort = new AbortController()
  const state = { controllerId: -1 }
  const channel = new ControllerChannel({
    brokerId: 1,
    clock,
    random: seededRandom(1),
    peers: { to: (id: number) => ({ request: () => remote(id) }) } as unknown as PeerChannels,
    controllerId: () => state.controllerId,
    local: () => local(1) as never,
  })
  const ask = (more: { readonly isIdempotent?: boolean } = {}) =>
    channel
      .request(Heartbeat, 4, body, {
        timeoutMs: 1_000,
        signal: abort.signal,
        errorOf: ({ errorCode }) => errorCode,
        ...more,
      })
      .then(
        answer => answer,
        (error: Error) => error,
      )
  const wait = async (ms: number) => {
    for (let i = 0; i < ms; i += 50) {
      clock.advance(50)
      await settled()
    }
  }
  return { clock, abort, state, channel, ask, wait }
}

test('waits until a controller is known, and follows a controller change', async () => {
  const asked: number[] = []
  const { state, ask, wait, clock } = channelOf(id => {
    asked.push(id)
    return Promise.resolve(id === 3 ? fine : notController)
  })
  const answer = ask()
  await wait(200)
  expect(asked).toEqual([])
  state.controllerId = 2
  await wait(300)
  expect(new Set(asked)).toEqual(new Set([2]))
  state.controllerId = 3
  await wait(500)
  expect(await answer).toEqual(fine)
  expect(clock.pendingTimers).toBe(0)
})

test('a waiting request is sent as soon as a controller is known', async () => {
  const { state, ask, wait, channel, clock } = channelOf(() => Promise.resolve(fine))
  const answer = ask()
  await wait(500)
  state.controllerId = 2
  channel.controllerChanged()
  // The clock is not advanced.
  expect(await answer).toEqual(fine)
  expect(clock.pendingTimers).toBe(0)
})

test.each([
  ['a lost connection', () => Promise.reject(new NetworkError('closed', 'lost'))],
  ['the controller resigns', () => Promise.reject(new KafkaError('NOT_CONTROLLER'))],
])('retries after %s', async (_what, fail) => {
  let tries = 0
  const { state, ask, wait } = channelOf(() => {
    tries += 1
    return tries < 3 ? fail() : Promise.resolve(fine)
  })
  state.controllerId = 2
  const answer = ask()
  await wait(900)
  expect(await answer).toEqual(fine)
  expect(tries).toBe(3)
})

test('an idempotent request to a stalled controller is resent to the new controller', async () => {
  const asked: number[] = []
  const { promise: late, resolve: wakeUp } = Promise.withResolvers<Answer>()
  const { state, ask, wait, channel, clock } = channelOf(id => {
    asked.push(id)
    return id === 3 ? Promise.resolve(fine) : late
  })
  state.controllerId = 2
  const answers = [ask(), ask(once)]
  channel.controllerChanged()
  await wait(200)
  expect(asked).toEqual([2, 2])
  state.controllerId = 3
  channel.controllerChanged()
  await wait(200)
  expect([await answers[0], asked]).toEqual([fine, [2, 2, 3]])
  wakeUp(notController)
  await wait(200)
  expect([await answers[1], asked]).toEqual([fine, [2, 2, 3, 3]])
  expect(clock.pendingTimers).toBe(0)
})

test('any other error is passed to the caller', async () => {
  const bug = new TypeError('of undefined')
  const { state, ask } = channelOf(() => Promise.reject(bug))
  state.controllerId = 2
  expect(await ask()).toBe(bug)
})

test('a request to a local controller that never responds times out', async () => {
  const { clock, state, ask, wait } = channelOf(() => new Promise<never>(() => {}))
  state.controllerId = 1
  const answer = ask()
  await wait(1_000)
  expect(await answer).toMatchObject({ name: 'TimeoutError' })
  expect(clock.pendingTimers).toBe(0)
})

test('the signal aborts a request, even while it waits for the local controller', async () => {
  const { abort, state, ask, clock } = channelOf(() => new Promise<never>(() => {}))
  state.controllerId = 1
  const answer = ask()
  await settled()
  abort.abort(new Error('stopped'))
  expect(await answer).toMatchObject({ message: 'stopped' })
  expect(clock.pendingTimers).toBe(0)
})

test('a client’s request is forwarded in an envelope', async () => {
  const frame = Uint8Array.of(1, 2, 3)
  const responseData = Uint8Array.of(4, 5)
  const remote = vi.fn(() => Promise.resolve({ responseData, errorCode: 0 }))
  const { abort, state, channel } = channelOf(remote)
  state.controllerId = 2
  expect(await channel.forward(frame, from(abort.signal), once)).toBe(responseData)
})

test('a forwarded request that the controller rejects fails with the controller’s error', async () => {
  const refusal = { responseData: null, errorCode: errorCodes.INVALID_REQUEST }
  const { abort, state, channel } = channelOf(() => Promise.resolve(refusal))
  state.controllerId = 2
  await expect(channel.forward(new Uint8Array(1), from(abort.signal), once)).rejects.toMatchObject({
    errorName: 'INVALID_REQUEST',
  })
})

const lost = new NetworkError('closed', 'lost')
const refused = new NetworkError('refused', 'nobody listens')

test('a request with an unknown result is retried only if it is idempotent', async () => {
  const responseData = Uint8Array.of(4, 5)
  const answer = { responseData, errorCode: 0 }
  for (const [isIdempotent, first, outcome, tries] of [
    [true, lost, responseData, 2],
    [false, lost, { errorName: 'REQUEST_TIMED_OUT' }, 1],
    // Safe to retry: the request was never sent, or was rejected before it had any effect.
    [false, refused, responseData, 2],
    [false, new KafkaError('NOT_CONTROLLER'), responseData, 2],
  ] as const) {
    const remote = vi.fn(() => Promise.resolve(answer as unknown))
    remote.mockImplementationOnce(() => Promise.reject(first))
    const { abort, state, channel, wait } = channelOf(remote)
    state.controllerId = 2
    const options = { isIdempotent }
    const told = channel
      .forward(new Uint8Array(1), from(abort.signal), options)
      .catch((error: Error) => error)
    await wait(500)
    expect(await told).toMatchObject(outcome)
    expect(remote).toHaveBeenCalledTimes(tries)
  }
})

test('without a controller a forwarded request fails with REQUEST_TIMED_OUT', async () => {
  const { abort, channel, wait } = channelOf(() => Promise.resolve(fine))
  const failed = channel
    .forward(new Uint8Array(1), from(abort.signal), once)
    .catch((error: Error) => error)
  await wait(30_000)
  expect(await failed).toMatchObject({ errorName: 'REQUEST_TIMED_OUT' })
})

test('the bytes of forwarded requests in flight are limited to maxForwardedBytes', async () => {
  const answers: (() => void)[] = []
  const { state, channel, abort, clock } = channelOf(() => {
    const { promise, resolve } = Promise.withResolvers<unknown>()
    answers.push(() => resolve({ responseData: Uint8Array.of(1), errorCode: 0 }))
    return promise
  })
  state.controllerId = 2
  const half = new Uint8Array(maxForwardedBytes / 2)
  const gone = new AbortController()
  const never = new AbortController().signal
  const sent = [never, never, gone.signal, never].map(signal =>
    channel.forward(half, from(signal), once).then(
      () => 'answered',
      (error: Error) => error.message,
    ),
  )
  await settled()
  expect(answers).toHaveLength(2)
  gone.abort(new Error('the client is gone'))
  expect(await sent[2]).toBe('the client is gone')
  answers[0]?.()
  await settled()
  expect(answers).toHaveLength(3)
  for (const answer of answers) answer()
  expect(await Promise.all(sent)).toEqual([
    ...['answered', 'answered', 'the client is gone', 'answered'],
  ])
  abort.abort()
  expect(clock.pendingTimers).toBe(0)
})

test('a request that is queued for too long also fails with REQUEST_TIMED_OUT', async () => {
  const { channel, wait } = channelOf(() => Promise.resolve(fine))
  const frame = new Uint8Array(maxForwardedBytes)
  const errors = [1, 2].map(() =>
    channel
      .forward(frame, from(new AbortController().signal), once)
      .catch((error: KafkaError) => error),
  )
  await settled()
  await wait(30_000)
  for (const error of await Promise.all(errors)) {
    expect(error).toMatchObject({ errorName: 'REQUEST_TIMED_OUT' })
  }
})
