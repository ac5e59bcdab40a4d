import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import type { Greeting } from './handshake.ts'
import { SameIdWatch } from './same-id.ts'

test.each([
  ['stops before it listens', false, true],
  ['goes on once it listens', true, false],
])('a broker that meets its id in an earlier release %s', (_, listens, stops) => {
  const watch = new SameIdWatch(new TestClock(), silentLogger)
  if (listens) watch.listening()
  const theirs = { brokerId: 1, address: { kind: 'tcp', host: '127.0.0.1', port: 1 } }
  watch.met(watch.run, theirs as unknown as Greeting, 'caller')
  expect(watch.signal.aborted).toBe(stops)
})
