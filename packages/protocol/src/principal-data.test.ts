// Bytes as Kafka's DefaultKafkaPrincipalBuilder writes them.

import { expect, test } from 'vitest'
import { DecodeError } from './decode-error.ts'
import { decodePrincipal, encodePrincipal } from './principal-data.ts'

const alice = { type: 'User', name: 'alice', tokenAuthenticated: false }

test('a principal is encoded as a version, two compact strings, a flag and no tags', () => {
  const bytes = Uint8Array.of(0, 0, 5, ...ascii('User'), 6, ...ascii('alice'), 0, 0)
  expect([...encodePrincipal(alice)]).toEqual([...bytes])
  expect(decodePrincipal(bytes)).toEqual(alice)
  expect(() => decodePrincipal(bytes.subarray(0, 6))).toThrow(DecodeError)
})

test('an alias is in the field that every release reads, and the name in a tagged field', () => {
  const principal = { ...alice, name: 'CN=a', alias: 'alice' }
  const bytes = encodePrincipal(principal)
  const untagged = encodePrincipal(alice).subarray(0, -1)
  expect([...bytes.subarray(0, untagged.length)]).toEqual([...untagged])
  expect(decodePrincipal(bytes)).toEqual(principal)
})

function ascii(text: string): Uint8Array {
  return new TextEncoder().encode(text)
}
