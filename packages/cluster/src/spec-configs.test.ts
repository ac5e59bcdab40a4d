import { silentLogger } from '@klamm/base/env'
import { type ConfigValues, checkedConfig, checkTopicConfig } from '@klamm/node/config/config-names'
import { warnOfIgnoredConfigs } from '@klamm/node/config/ignored-configs'
import { expect, test, vi } from 'vitest'
import { checkSpec } from './spec.ts'

const security = 'org.apache.kafka.common.security'

function errorOf(config: ConfigValues): string {
  try {
    checkedConfig(config)
    return ''
  } catch (error) {
    return error instanceof Error ? error.message : ''
  }
}

test.each([
  ['principal.builder.class', 'com.example.Builder', 'ssl.principal.mapping.rules'],
  ['create.topic.policy.class.name', 'com.example.Policy', 'ACLs'],
  ['sasl.server.callback.handler.class', 'com.example.Handler', 'klamm user'],
  ['security.inter.broker.protocol', 'SASL_SSL', 'peers.tls'],
  ['log.dirs', '/var/lib/kafka', 'dataDirectory'],
  ['metadata.log.dir', '/var/lib/kafka', 'dataDirectory'],
  ['broker.rack', 'r1', 'zones'],
  ['authorizer.class.name', 'com.example.Authorizer', 'StandardAuthorizer'],
  ['sasl.jaas.config', 'com.example.LdapModule required;', 'klamm user'],
  ['listener.name.a.principal.builder.class', 'com.example.Builder', 'mapping.rules'],
  ['listener.name.a.plain.sasl.server.callback.handler.class', 'com.example.H', 'klamm user'],
  ['listener.name.a.plain.connections.max.reauth.ms', '1', 'name.a.connections.max.reauth.ms'],
])('%s=%s is rejected, and the message names %s', (name, value, alternative) => {
  expect(errorOf({ [name]: value })).toContain(name)
  expect(errorOf({ [name]: value })).toContain(alternative)
})

test.each([
  ['principal.builder.class', `${security}.authenticator.DefaultKafkaPrincipalBuilder`],
  ['create.topic.policy.class.name', ''],
  ['security.inter.broker.protocol', 'PLAINTEXT'],
  ['remote.log.storage.system.enable', true],
  [
    'listener.name.a.scram-sha-512.sasl.jaas.config',
    `${security}.scram.ScramLoginModule required;`,
  ],
])('%s=%s is accepted because it matches Klamm’s behaviour', (name, value) => {
  expect(errorOf({ [name]: value })).toBe('')
})

test.each([
  { 'sasl.jaas.config': `${security}.plain.PlainLoginModule required user_a="hunter2";` },
  { 'ssl.key.pasword': 'hunter2' },
  { 'ssl.key.password=hunter2': '' },
  { 'ssl.key.password:hunter2': '' },
  { 'ssl.key.password hunter2': '' },
])('the error for %j does not contain the secret', config => {
  expect(errorOf(config)).toMatch(/^config: /)
  expect(errorOf(config)).not.toContain('hunter2')
})

test.each([
  ['num.partition', 'num.partitions'],
  ['KAFKA_NUM_PARTITIONS', 'num.partitions'],
  ['retention.ms', 'log.retention.ms'],
  ['listener.name.a.ssl.client.aut', 'listener.name.a.ssl.client.auth'],
  ['zookeeper.connect', undefined],
  ['banana', undefined],
  ['listener.name.external.banana', undefined],
])('for the unknown name %s the suggestion is %s', (name, suggestion) => {
  const error = errorOf({ [name]: 1 })
  expect(error).toContain(`'${name}'`)
  expect(/did you mean '(.*)'/.exec(error)?.[1]).toBe(suggestion)
})

test('suggests the topic config when a broker config is set on a topic', () => {
  expect(() => checkTopicConfig('t', { 'message.max.bytes': 1 })).toThrow("'max.message.bytes'")
})

function warningsOf(config: ConfigValues): unknown[] {
  const warn = vi.fn()
  const checked = checkSpec({ config })
  warnOfIgnoredConfigs(checked.config, checked.listeners, () => ({ ...silentLogger, warn }))
  return warn.mock.calls.map(([, fields]) => fields.configs)
}

test('a single warning lists ignored configs and prefixes that match no listener', () => {
  const ignored = {
    'listener.name.PLAINTEXT.max.connections': 5,
    'listener.name.other.ssl.client.auth': 'required',
    'log.flush.interval.ms': 1,
    'num.io.threads': 4,
  }
  const inEffect = { 'listener.name.plaintext.max.connections': 5, 'num.partitions': 2 }
  expect(warningsOf({ ...inEffect, ...ignored })).toEqual([Object.keys(ignored)])
  expect(warningsOf(inEffect)).toEqual([])
})

test('the keystore and truststore types of a typical TLS setup cause no warning', () => {
  const config = {
    listeners: 'SSL://127.0.0.1:0',
    'ssl.keystore.location': 'server.p12',
    'ssl.keystore.type': 'PKCS12',
    'listener.name.ssl.ssl.truststore.type': 'JKS',
  }
  expect(warningsOf(config)).toEqual([])
})

test('the warning names TLS and SASL configs that no listener reads', () => {
  const tls = { 'ssl.client.auth': 'required' }
  const sasl = { 'connections.max.reauth.ms': 1_000, 'sasl.enabled.mechanisms': 'PLAIN' }
  const warned = (listeners: string, more = {}) =>
    warningsOf({ ...sasl, ...tls, ...more, listeners }).flat()
  expect(warned('PLAINTEXT://127.0.0.1:0')).toEqual(Object.keys({ ...sasl, ...tls }))
  expect(warned('SASL_PLAINTEXT://127.0.0.1:0')).toEqual(Object.keys(tls))
  expect(warned('SSL://127.0.0.1:0')).toEqual(Object.keys(sasl))
  const misplaced = { 'listener.name.plaintext.ssl.client.auth': 'required' }
  expect(warned('PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0', misplaced)).toEqual(
    Object.keys(misplaced),
  )
})
