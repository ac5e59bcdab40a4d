// The default broker of a process that `findBugs` has started: the search's test cluster.

import type { Network } from '@klamm/base/env'
import { SocketNetwork } from '@klamm/base/node'
import { brokerOver } from './client-member.ts'
import type { ServiceBroker } from './service-broker.ts'
import { serviceClient } from './service-client.ts'

export async function testedBroker(servers: string): Promise<ServiceBroker> {
  const sockets = new SocketNetwork()
  const connect: Network['connect'] = async (address, signal) => {
    const stream = await sockets.connect(address, signal)
    stream.unref?.()
    return stream
  }
  const network: Network = { connect, listen: sockets.listen.bind(sockets) }
  const route = { brokers: servers.split(','), network }
  await using admin = serviceClient(route, {}).admin()
  const { clusterId } = await admin.describeCluster()
  return await brokerOver(route, { name: 'the test cluster', clusterId })
}
