// Starts the broker of a process that uses a queue definition without calling `startBroker`.

import { keepAlive } from './keep-alive.ts'
import type { ServiceBroker } from './service-broker.ts'
import { parentChannelName } from './threads/thread-offer.ts'

/** These settings describe a real cluster, which the development directory must not be part of. */
const placing = ['dataDirectory', 'data', 'join', 'voters', 'id', 'cluster', 'backup']

export async function startOnDemand(): Promise<ServiceBroker> {
  using _alive = keepAlive()
  const broker = await start()
  const onIdle = (): void => void broker.close()
  process.once('beforeExit', onIdle)
  void broker.stopped.then(() => process.off('beforeExit', onIdle))
  return broker
}

/** The imports are dynamic, so that a job's thread does not load the broker's settings. */
async function start(): Promise<ServiceBroker> {
  const parent = parentChannelName()
  if (parent !== undefined)
    return await (await import('./threads/parent-broker.ts')).parentBroker(parent)
  const relay = process.env.KLAMM_PARENT_RELAY
  if (relay)
    return await (await import('./threads/parent-broker.ts')).brokerBehind(JSON.parse(relay))
  const servers = process.env.KLAMM_TEST_BROKERS
  if (servers) return await (await import('./tested-broker.ts')).testedBroker(servers)
  const { readEnvironment } = await import('@klamm/node/settings/broker-environment')
  const { values } = readEnvironment(process.env)
  if (placing.some(name => name in values))
    return await (await import('./start-broker.ts')).startMember({}, { isOnDemand: true })
  return await (await import('./development-broker.ts')).startInDevelopment()
}
