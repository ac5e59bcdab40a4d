// Tests Envelope, which carries the requests that other brokers forward to the controller.

import { DecodeError, encodePrincipal, errorCodes, KafkaError } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import { envelope } from './envelope.ts'
import { ask } from './testing/ask.ts'

const request = {
  requestData: Uint8Array.of(1, 2),
  requestPrincipal: encodePrincipal({ type: 'User', name: 'alice', tokenAuthenticated: false }),
  clientHostAddress: Uint8Array.of(10, 0, 0, 1),
}

function asked(handleEnvelope: () => Promise<Uint8Array>) {
  return ask(envelope, { handleEnvelope }, { apiVersion: 0 }, request)
}

test('handles a forwarded request with the original client’s principal and address', async () => {
  const handleEnvelope = vi.fn(() => Promise.resolve(new Uint8Array()))
  await asked(handleEnvelope)
  expect(handleEnvelope).toHaveBeenCalledExactlyOnceWith(
    request.requestData,
    expect.objectContaining({
      listener: 'client',
      principal: { type: 'User', name: 'alice' },
      remoteAddress: '[10.0.0.1]:0',
    }),
  )
})

test('returns the inner response unchanged', async () => {
  const answer = await asked(() => Promise.resolve(Uint8Array.of(3)))
  expect(answer.errorCode).toBe(0)
  expect(answer.responseData).toEqual(Uint8Array.of(3))
})

test.each([
  ['a broker that is not the controller', new KafkaError('NOT_CONTROLLER'), 'NOT_CONTROLLER'],
  ['a malformed client request', new DecodeError('cut off'), 'INVALID_REQUEST'],
] as const)('%s causes an error response, not a disconnect', async (_what, failure, error) => {
  const answer = await asked(() => Promise.reject(failure))
  expect(answer).toEqual({ responseData: null, errorCode: errorCodes[error] })
})

test('rethrows an unexpected error', async () => {
  await expect(asked(() => Promise.reject(new TypeError('of undefined')))).rejects.toThrow(
    TypeError,
  )
})
