import { expect, test } from 'vitest'
import { checkNotWindows, checkRuntime } from './runtime.ts'

test.each([
  ['broker', { node: '26.0.0' }],
  ['broker', { bun: '1.5.0' }],
  ['broker', { bun: '1.10.0' }],
  ['secret', { bun: '1.10.0' }],
] as const)('the feature %s is allowed on %j', (feature, versions) => {
  expect(() => checkRuntime(feature, versions)).not.toThrow()
})

test.each([
  ['broker', { bun: '1.4.4' }, 'Bun 1.5.0 or newer: Bun 1.4.4 cannot lock'],
  ['secret', { bun: '1.4.5' }, 'peers.secret needs Node.js, or Bun 1.5.0 or newer'],
  ['broker', { deno: '2.9.6' }, 'Deno 2.9.6 cannot lock'],
] as const)('the feature %s is refused on %j', (feature, versions, message) => {
  expect(() => checkRuntime(feature, versions)).toThrow(message)
})

test('what Windows cannot run is refused with the advice to use WSL', () => {
  expect(() => checkNotWindows('provisioning', 'win32')).toThrow(/^provisioning .* use WSL/)
  expect(() => checkNotWindows('provisioning', 'darwin')).not.toThrow()
})
