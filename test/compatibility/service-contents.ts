// A service of three instances that found each other with `join` (0.3.0 and later). Run as a
// program, it fills the cluster in a directory, prints the contents, and kills itself, so that the
// last records are only in the brokers' journals.

import { writeSync } from 'node:fs'
import { join } from 'node:path'
import { type BrokerOptions, type ServiceBroker, startBroker } from '@klamm/cluster'
import { eventually } from '../integration/eventually.ts'
import { freePorts } from '../integration/free-ports.ts'
import { bullMqContents, fillBullMq } from './bullmq-contents.ts'
import { recordsOf } from './contents.ts'
import { fillRegistry, registryContents } from './registry-contents.ts'
import { fillStores, storeContents } from './store-contents.ts'

export const instanceNames = ['a', 'b', 'c'] as const

export interface Service extends AsyncDisposable {
  readonly brokers: readonly [ServiceBroker, ...ServiceBroker[]]
}

/** The instances get other addresses at every start. */
export async function startService(
  directory: string,
  options: BrokerOptions = {},
): Promise<Service> {
  const firstPort = await freePorts(instanceNames.length)
  const addresses = instanceNames.map((_, i) => `127.0.0.1:${firstPort + i}`)
  const starts = instanceNames.map((name, i) =>
    startBroker({
      ...{ dataDirectory: join(directory, name), join: addresses, expect: 3, env: {} },
      ...{ mode: 'inline', logLevel: 'error', schemaRegistry: { port: 0 } },
      peers: { secret: 'the secret of the recorded service', listen: addresses[i] },
      config: { 'log.retention.ms': -1, 'offsets.topic.num.partitions': 2 },
      ...options,
    }),
  )
  const brokers = (await Promise.all(starts)) as [ServiceBroker, ...ServiceBroker[]]
  await Promise.all(brokers.map(broker => broker.ready()))
  const close = async (): Promise<void> => {
    await Promise.all(brokers.map(broker => broker.close({ timeoutMs: 0 })))
  }
  return { brokers, [Symbol.asyncDispose]: close }
}

export async function serviceContents({ brokers }: Service): Promise<unknown> {
  const kafka = brokers[0].client({ logger: 'silent' })
  return {
    clusterId: brokers[0].clusterId,
    brokerIds: brokers.map(({ id }) => id),
    stores: await storeContents(kafka),
    bullMq: await bullMqContents(kafka),
    schemas: await registryContents(`${brokers[0].schemaRegistryUrl}`),
    journaled: await recordsOf(kafka, 'journaled'),
  }
}

if (import.meta.main) {
  const service = await startService(`${process.argv[2]}`)
  const [broker] = service.brokers
  const kafka = broker.client({ logger: 'silent' })
  await eventually(
    async () => (await kafka.admin().describeQuorum()).voters.length === 3 || undefined,
    'three voters',
  )
  await fillRegistry(`${broker.schemaRegistryUrl}`)
  await fillBullMq(kafka)
  await fillStores(kafka)
  await kafka.admin().createTopics({ topics: [{ topic: 'journaled', replicationFactor: 3 }] })
  const producer = kafka.producer()
  for (let i = 0; i < 20; i++) {
    await producer.send({
      topic: 'journaled',
      messages: [{ partition: 0, key: `small-${i}`, value: 'a' }],
    })
  }
  const stored = await serviceContents(service)
  writeSync(1, JSON.stringify({ recordedAtMs: Date.now(), stored }))
  process.kill(process.pid, 'SIGKILL')
}
