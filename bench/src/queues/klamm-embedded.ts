// An instance of a service that embeds a broker, with the defaults of `startBroker`.

import { join } from 'node:path'
import { startBroker } from '@klamm/cluster'
import type { Contestant } from './contestant.ts'
import { klammQueue } from './klamm.ts'

export const contestant: Contestant = async (addresses, name, { index, directory }) => {
  const listen = addresses[index] ?? ''
  const broker = await startBroker({
    dataDirectory: join(directory, `instance-${index}`),
    join: addresses,
    expect: addresses.length,
    peers: { listen, advertise: listen, secret: 'a secret of the benchmark, only for loopback' },
    logLevel: 'error',
  })
  await broker.ready()
  return klammQueue(broker.client(), name, addresses.length)
}
