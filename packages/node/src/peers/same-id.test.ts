import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import type { Greeting } from './handshake.ts'
import { SameIdWatch } from './same-id.ts'

test.each([
  ['stops before it listens', false, true],
  ['goes on once it listens', true, false],
])('a broker that meets its id in a process of the same age %s', (_, listens, stops) => {
  const watch = new SameIdWatch(new TestClock(), silentLogger)
  if (listens) watch.listening()
  const run = { token: 'other', ageMs: 0 }
  const theirs = { brokerId: 1, address: { kind: 'tcp', host: '127.0.0.1', port: 1 }, run }
  watch.met(watch.run, theirs as unknown as Greeting, 'caller')
  expect(watch.signal.aborted).toBe(stops)
})
