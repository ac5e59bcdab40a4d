import { expect, test } from 'vitest'
import { chooseNetwork } from './machine.ts'

test('a veth network is never chosen outside private namespaces', () => {
  expect(() => chooseNetwork('wires', false)).toThrow('use --network proxies')
  expect(chooseNetwork(undefined, false)).toBe('proxies')
  expect(chooseNetwork('proxies', false)).toBe('proxies')
})

test('a veth network is the default inside private namespaces', () => {
  expect(chooseNetwork(undefined, true)).toBe('wires')
  expect(chooseNetwork('wires', true)).toBe('wires')
  expect(chooseNetwork('proxies', true)).toBe('proxies')
})
