// Tests the parsing and validation of listener configs.

import { expect, test } from 'vitest'
import { brokerKey } from './broker-key.ts'
import { listenerValue, planListeners } from './listeners.ts'

const plan = (config: Readonly<Record<string, string>>) =>
  planListeners(new Map(Object.entries(config)))

test('parses listener names, security protocols and advertised addresses', () => {
  expect(
    plan({
      listeners: 'internal://[::1]:9092, EXTERNAL://:9093,SSL://127.0.0.1:0',
      'advertised.listeners': 'EXTERNAL://broker-1.example.org:443',
      'listener.security.protocol.map': 'INTERNAL:PLAINTEXT,EXTERNAL:SASL_SSL,SSL:SSL',
    }),
  ).toEqual([
    { name: 'INTERNAL', protocol: 'PLAINTEXT', host: '::1', port: 9092, advertised: undefined },
    {
      name: 'EXTERNAL',
      protocol: 'SASL_SSL',
      host: '',
      port: 9093,
      advertised: { host: 'broker-1.example.org', port: 443 },
    },
    { name: 'SSL', protocol: 'SSL', host: '127.0.0.1', port: 0, advertised: undefined },
  ])
})

test.each([
  [{}, 'at least one'],
  [{ listeners: '127.0.0.1:9092' }, "must be NAME://host:port, got '127.0.0.1:9092'"],
  [{ listeners: 'SSL://127.1:9093' }, 'as in 127.0.0.1:9093'],
  [{ listeners: 'SSL://a:1', 'advertised.listeners': 'SSL://9093:9093' }, 'write 127.0.0.1:9093'],
  [{ listeners: 'SSL://a:70000' }, 'must be NAME://host:port'],
  [{ listeners: 'SSL://a:1,ssl://a:2' }, 'SSL appears more than once'],
  [{ listeners: 'EXTERNAL://a:1' }, 'must have a valid protocol for EXTERNAL'],
  [{ listeners: 'SSL://a:1', 'advertised.listeners': 'X://a:1' }, 'X must also be in listeners'],
] as [Record<string, string>, string][])('%j: %s', (config, problem) => {
  expect(plan(config)).toContain(problem)
})

test('a per-listener config applies only to that listener', () => {
  const name = 'listener.name.external.sasl.enabled.mechanisms'
  const config = new Map([[name, 'PLAIN']])
  expect(listenerValue(config, 'EXTERNAL', 'sasl.enabled.mechanisms')).toBe('PLAIN')
  expect(listenerValue(config, 'INTERNAL', 'sasl.enabled.mechanisms')).toContain('SCRAM')
  expect(brokerKey(name)?.base).toBe('sasl.enabled.mechanisms')
  expect(brokerKey('listener.name.external.log.dirs')).toBeUndefined()
})
