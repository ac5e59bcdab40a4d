// Broker configs that Kafka can change at run time and Klamm does not act on.

import { expect, test } from 'vitest'
import {
  brokerDefaultEntries,
  brokerEntries,
  noEffectNote,
  topicEntries,
} from '../../config/effective.ts'
import { brokerLayers } from '../image/effective-config.ts'
import { TestCluster } from '../testing/test-cluster.ts'

/** One broker with an SSL listener named CLIENT. */
function cluster(): TestCluster {
  const staticConfigs = new Map([
    ['ssl.keystore.location', '/keys/broker.pem'],
    ['ssl.truststore.certificates', 'CA'],
  ])
  const c = new TestCluster({ staticConfigs })
  c.register(1, { securityProtocol: 1 })
  return c
}

function set(c: TestCluster, broker: string, name: string, value: string) {
  const changes = [{ name, operation: 'set', value }] as const
  const resource = { type: 'broker', name: broker, changes } as const
  return c.commit(c.controller.incrementalAlterConfigs([resource], false))[0]
}

function described(c: TestCluster, broker: string, name: string) {
  const layers = brokerLayers(c.image, 1, c.options.staticConfigs)
  const entries = broker === '' ? brokerDefaultEntries(layers.brokerDefault) : brokerEntries(layers)
  return entries.find(entry => entry.name === name)
}

test.each([
  ['num.io.threads', '16'],
  ['num.replica.fetchers', '4'],
  ['metric.reporters', 'com.example.Reporter'],
  ['replica.alter.log.dirs.io.max.bytes.per.second', '1000'],
  ['group.consumer.assignor.offload.enable', 'false'],
  ['listener.name.client.num.network.threads', '2'],
  ['listener.name.CLIENT.max.connections', '5'],
  ['listener.name.client.ssl.keystore.location', '/keys/broker.pem'],
  ['listener.name.other.ssl.keystore.location', '/keys/other.pem'],
  ['listener.name.client.sasl.enabled.mechanisms', 'PLAIN'],
])('%s=%s is stored and described as having no effect', (name, value) => {
  for (const broker of ['1', '']) {
    const c = cluster()
    expect(set(c, broker, name, value)?.error).toBe('NONE')
    const doc = expect.stringContaining(noEffectNote)
    expect(described(c, broker, name)).toMatchObject({ value, doc })
  }
})

test('unclean leader election set for one broker is stored, and topics do not inherit it', () => {
  const c = cluster()
  const name = 'unclean.leader.election.enable'
  expect(set(c, '1', name, 'true')?.error).toBe('NONE')
  expect(described(c, '1', name)?.doc).toContain(noEffectNote)
  const ofTopic = topicEntries(new Map(), brokerLayers(c.image, 1, new Map()))
  expect(ofTopic.find(entry => entry.name === name)).toMatchObject({
    value: 'false',
    source: 'default',
  })
})

test('a config that Klamm applies or fills in is not described as having no effect', () => {
  const c = cluster()
  set(c, '1', 'listener.name.client.max.connections', '5')
  for (const name of [
    'listener.name.client.max.connections',
    'ssl.keystore.location',
    'log.dirs',
  ]) {
    const doc = expect.not.stringContaining(noEffectNote)
    expect(described(c, '1', name)).toMatchObject({ name, doc })
  }
})

test.each([
  ['listener.name.client.ssl.keystore.password', 'hunter2'],
  [
    'listener.name.client.plain.sasl.jaas.config',
    'org.apache.kafka.common.security.plain.PlainLoginModule required password="hunter2";',
  ],
])('the secret %s is stored and never disclosed', (name, value) => {
  const c = cluster()
  expect(set(c, '1', name, value)?.error).toBe('NONE')
  const entry = described(c, '1', name)
  expect(entry).toMatchObject({ isSensitive: true, source: 'dynamicBroker' })
  const tooLong = set(c, '1', name, value + ' '.repeat(40_000))
  expect(tooLong?.error).toBe('INVALID_CONFIG')
  expect(JSON.stringify([entry, tooLong])).not.toContain('hunter2')
})

test.each([
  ['listener.name.client.ssl.client.auth', 'required', 'restart'],
  ['ssl.client.auth', 'required', 'restart'],
  ['listener.name.client.ssl.keystore.location', '/keys/new.pem', 'reloaded'],
  ['listener.name.client.ssl.truststore.certificates', 'CA', 'restart'],
  ['listeners', 'SSL://:1', 'restart'],
  ['listener.name.client.principal.builder.class', 'com.example.B', 'mapping.rules'],
  ['listener.name.client.plain.sasl.jaas.config', 'M required user_a="b";', 'klamm user'],
  ['log.dirs', '/data', 'dataDirectory'],
  ['num.io.threads', '0', 'at least 1'],
  ['socket.send.buffer.bytes', '1', 'Cannot update'],
])('%s=%s is rejected', (name, value, advice) => {
  const message = expect.stringContaining(advice)
  expect(set(cluster(), '1', name, value)).toMatchObject({ error: 'INVALID_CONFIG', message })
})

test('the number of configs of a broker is bounded', () => {
  const c = cluster()
  const configs = Array.from({ length: 1_001 }, (_, i) => {
    return { name: `listener.name.l${i}.num.network.threads`, value: '1' }
  })
  const outcome = c.controller.alterConfigs([{ type: 'broker', name: '1', configs }], false)
  expect(outcome.reply[0]?.message).toContain('At most 1000')
})

test('a list cannot grow beyond what DescribeConfigs can return', () => {
  const c = cluster()
  set(c, '', 'metric.reporters', 'ä'.repeat(10_000))
  const changes = [
    { name: 'metric.reporters', operation: 'append', value: 'ö'.repeat(10_000) },
  ] as const
  const { reply } = c.controller.incrementalAlterConfigs(
    [{ type: 'broker', name: '', changes }],
    false,
  )
  expect(reply[0]?.message).toContain('at most 32767 bytes')
})
