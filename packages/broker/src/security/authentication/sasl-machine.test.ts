// Runs all request sequences of a fixed length, and checks that only authentication grants access.

import { expect, test } from 'vitest'
import { anonymous } from '../principal.ts'
import { SaslMachine } from './sasl-machine.ts'

const alice = { type: 'User', name: 'alice' }
const bob = { type: 'User', name: 'bob' }
const keys = { handshake: 17, apiVersions: 18, authenticate: 36, metadata: 3 } as const

type Event =
  | readonly ['apiVersions' | 'metadata']
  | readonly ['handshake', string]
  | readonly ['authenticate', typeof alice | 'more' | 'refused']

const events: readonly Event[] = [
  ['apiVersions'],
  ['metadata'],
  ['handshake', 'PLAIN'],
  ['handshake', 'SCRAM-SHA-512'],
  ['authenticate', alice],
  ['authenticate', bob],
  ['authenticate', 'more'],
  ['authenticate', 'refused'],
]

/** Runs the events at time `nowMs`. Each successful authentication is valid for 1000 ms. */
function after(sequence: readonly Event[], nowMs = 0): { machine: SaslMachine; isClosed: boolean } {
  const machine = new SaslMachine()
  for (const [request, what] of sequence) {
    if (!machine.allows(keys[request], nowMs)) return { machine, isClosed: true }
    if (request === 'handshake') machine.selectMechanism(what)
    if (request !== 'authenticate' || what === 'more') continue
    if (what === 'refused') machine.authenticationFailed()
    else machine.authenticated({ principal: what, validMs: 1_000 }, nowMs)
  }
  return { machine, isClosed: false }
}

function* sequences(length: number): Generator<readonly Event[]> {
  if (length === 0) yield []
  else for (const rest of sequences(length - 1)) for (const event of events) yield [...rest, event]
}

test('no sequence of requests grants access without successful authentication', () => {
  let openings = 0
  for (const sequence of sequences(5)) {
    const { machine, isClosed } = after(sequence)
    const last = sequence.at(-1)
    if (isClosed) continue
    const proofs = sequence.filter(([, what]) => what === alice || what === bob)
    const chosen = sequence.filter(([request]) => request === 'handshake')
    if (machine.allows(keys.metadata, 0)) {
      openings += 1
      // Each authentication had its own handshake, and all used the same user and mechanism.
      expect(proofs.length).toBe(chosen.length)
      expect(new Set(proofs.map(([, what]) => what)).size).toBe(1)
      expect(new Set(chosen.map(([, what]) => what)).size).toBe(1)
      expect(machine.principal).toBe(proofs[0]?.[1])
    }
    if (proofs.length === 0) expect(machine.principal).toBe(anonymous)
    if (last?.[1] === 'refused') {
      for (const key of Object.values(keys)) expect(machine.allows(key, 0)).toBe(false)
    }
  }
  expect(openings).toBeGreaterThan(100)
})

test('an expired session allows only reauthentication', () => {
  const login: Event[] = [
    ['handshake', 'PLAIN'],
    ['authenticate', alice],
  ]
  const { machine } = after(login)
  expect(machine.allows(keys.metadata, 999)).toBe(true)
  expect(machine.allows(keys.metadata, 1_000)).toBe(false)
  expect(machine.allows(keys.handshake, 1_000)).toBe(true)
  machine.selectMechanism('PLAIN')
  expect(machine.authenticated({ principal: { ...alice }, validMs: 1_000 }, 2_000)).toBe(true)
  expect(machine.allows(keys.metadata, 2_999)).toBe(true)
})
