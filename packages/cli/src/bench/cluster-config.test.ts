// The broker configs of `klamm bench --cluster`.

import { expect, test } from 'vitest'
import { clusterConfigOf, describeClusterConfig } from './cluster-config.ts'

test('slow brokers are demoted, as in production, unless a config turns that off', () => {
  const name = 'klamm.demotion.enable'
  expect(clusterConfigOf(3)[name]).toBe('true')
  expect(clusterConfigOf(3, { [name]: 'false' })[name]).toBe('false')
})

test('a result states the defaults, and no password', () => {
  expect(describeClusterConfig(3, { 'ssl.key.password': 'x' })).toEqual(
    expect.arrayContaining(['min.insync.replicas=2', 'ssl.key.password=[hidden]']),
  )
})

test.each([
  ['num.partition', '1', "did you mean 'num.partitions'"],
  ['num.partitions', 'many', '--cluster-config: num.partitions: '],
  ['listeners', 'SSL://127.0.0.1:0', 'listeners cannot be set'],
])('%s=%s is rejected', (name, value, message) => {
  expect(() => clusterConfigOf(3, { [name]: value })).toThrow(message)
})
