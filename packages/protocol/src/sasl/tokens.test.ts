// SASL PLAIN and OAUTHBEARER messages, as the RFCs specify them and Kafka's clients send them.

import { expect, test } from 'vitest'
import { DecodeError } from '../decode-error.ts'
import { bearerMessage, plainMessage, readBearerMessage, readPlainMessage } from './tokens.ts'

const bytes = (text: string) => new TextEncoder().encode(text)

test('PLAIN carries a user and a password, and cannot authorize as another user', () => {
  const alice = { user: 'alice', password: 'päss,word' }
  expect(readPlainMessage(plainMessage(alice))).toEqual(alice)
  expect(readPlainMessage(bytes('alice\0alice\0päss,word'))).toEqual(alice)
  for (const wrong of ['admin\0alice\0p', '\0\0p', 'alice\0p', '\0alice\0p\0more', '']) {
    expect(() => readPlainMessage(bytes(wrong))).toThrow(DecodeError)
  }
})

test('extracts the token from an OAUTHBEARER message, ignoring its other fields', () => {
  expect(readBearerMessage(bearerMessage('a.b-_c'))).toBe('a.b-_c')
  expect(readBearerMessage(bearerMessage('abc==', { traceId: '1' }))).toBe('abc==')
  // RFC 7628 section 4.1
  const published = 'n,a=user@example.com,\x01host=server.example.com\x01port=143\x01'
  expect(readBearerMessage(bytes(`${published}auth=Bearer vF9dft4qmT\x01\x01`))).toBe('vF9dft4qmT')
  for (const wrong of [
    'n,,\x01auth=Bearer abc\x01',
    'n,,\x01auth=Basic abc\x01\x01',
    'n,,\x01auth=Bearer a\x01auth=Bearer b\x01\x01',
    'y,,\x01auth=Bearer abc\x01\x01',
    'n,,\x01\x01',
    '',
  ]) {
    expect(() => readBearerMessage(bytes(wrong))).toThrow(DecodeError)
  }
})
