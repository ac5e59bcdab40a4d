// Runs Kafka Connect with an exactly-once source while brokers and the worker are killed. The topic
// must contain exactly 0, 1, 2 …

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { readCommitted, readStable } from '../read-committed.ts'
import { killBrokers, progress, replicationFactor, type Trial } from './trial.ts'

export async function connect(trial: Trial): Promise<string> {
  const { site, jvms } = trial
  const [topic, id] = [await site.newTopic(), site.newName()]
  await jvms.compile('CounterSource.java')
  const services = join(jvms.directory, 'classes', 'META-INF', 'services')
  mkdirSync(services, { recursive: true })
  writeFileSync(
    join(services, 'org.apache.kafka.connect.source.SourceConnector'),
    'CounterSource\n',
  )
  const url = `http://127.0.0.1:${await freePort()}`
  const factor = await replicationFactor(trial)
  const storage = ['config', 'offset', 'status'].flatMap(kind => [
    [`${kind}.storage.topic`, `${id}-${kind}`],
    [`${kind}.storage.replication.factor`, factor],
  ])
  const start = (): void =>
    jvms.start('connect', 'org.apache.kafka.connect.cli.ConnectDistributed', {
      ...Object.fromEntries(storage),
      'bootstrap.servers': site.brokers.join(','),
      'group.id': id,
      listeners: url,
      'exactly.once.source.support': 'enabled',
      'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
      'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
      'offset.storage.partitions': 2,
      'plugin.discovery': 'service_load',
      'scheduled.rebalance.max.delay.ms': 0,
    })
  /** Each config change restarts the task, and fences the producer of the previous task. */
  const countTo = (count: number): Promise<void> =>
    jvms.until('the connector being configured', async () => {
      const config = {
        'connector.class': 'CounterSource',
        'exactly.once.support': 'required',
        topic,
        count,
      }
      const request = { method: 'PUT', headers: { 'content-type': 'application/json' } }
      const response = await fetch(`${url}/connectors/${id}/config`, {
        ...request,
        body: JSON.stringify(config),
      }).catch(() => undefined)
      return response?.ok === true
    })
  start()
  await countTo(Number.MAX_SAFE_INTEGER)
  await progress(trial, topic)
  await killBrokers(trial, topic)
  trial.log('killing the worker')
  await jvms.kill('connect')
  const before = (await readStable(site, topic)).length
  start()
  await jvms.until(
    'the new worker',
    async () => (await readStable(site, topic)).length > before + 100,
  )
  await countTo(0)
  const values = (await readCommitted(site, topic)).map(({ value }) => Number(value))
  assert.deepEqual(values, Array.from(values.keys()))
  return `${values.length} records written exactly once`
}

async function freePort(): Promise<number> {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}
