// An instance of a service that embeds a broker, with the defaults of `startBroker`.

import { join } from 'node:path'
import type { Kafka } from '@klamm/client'
import { type BrokerOptions, startBroker } from '@klamm/cluster'
import type { Contestant, Instance } from './contestant.ts'
import { klammQueue } from './klamm.ts'

export type FurtherOptions = Pick<BrokerOptions, 'backup' | 'config' | 'defaults' | 'logLevel'>

let kafka: Kafka | undefined

export const contestant: Contestant = async (addresses, name, instance) => {
  kafka ??= (await embeddedBroker(addresses, instance)).client()
  return klammQueue(kafka, name, addresses.length)
}

export async function embeddedBroker(
  addresses: readonly string[],
  { index, directory }: Instance,
  options: FurtherOptions = {},
) {
  const listen = addresses[index] ?? ''
  const broker = await startBroker({
    dataDirectory: join(directory, `instance-${index}`),
    join: addresses.slice(0, 3),
    expect: 3,
    peers: { listen, advertise: listen, secret: 'a secret of the benchmark, only for loopback' },
    logLevel: 'error',
    ...options,
  })
  await broker.ready()
  return broker
}
