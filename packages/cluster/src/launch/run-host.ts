// Runs a broker that `startBroker` embeds in a service, inside its worker thread.

import { TimeoutError } from '@klamm/base/env'
import { HostBroker } from '@klamm/node/host/host-broker'
import { nodeLogger } from '@klamm/node/run/open-node'
import type { BrokerSettings } from '@klamm/node/settings/broker-settings'
import { received } from './backup-credentials.ts'
import { type NodeParent, type ServedBroker, serveParent } from './serve-parent.ts'

export function runHost(parent: NodeParent, settings: BrokerSettings): Promise<void> {
  return serveParent(parent, open(parent, received(settings, parent)))
}

async function open(parent: NodeParent, settings: BrokerSettings): Promise<ServedBroker> {
  const log = nodeLogger(settings, parent.log)
  const broker = await HostBroker.start(settings, { log, mode: 'worker' })
  broker.onIds(ids => parent.post({ kind: 'ids', ids }))
  broker.onRegistryPort(port => parent.post({ kind: 'registryPort', port }))
  broker.onHandOverDue(isDue => parent.post({ kind: 'handOverDue', isDue }))
  const leaving = new AbortController()
  const leave = (): Promise<void> =>
    broker.leave(leaving.signal).then(
      () => parent.post({ kind: 'left' }),
      (error: Error) => parent.post({ kind: 'left', problem: error.message }),
    )
  return {
    ports: [],
    failure: broker.failure,
    ready: () => broker.ready(),
    announceStop: () => broker.announceStop(),
    stop: ms =>
      broker
        .stop(ms)
        .catch((error: unknown) => void log.error('the graceful shutdown failed', { error })),
    answer(request) {
      if (request.kind === 'leave') void leave()
      if (request.kind === 'stopLeaving') leaving.abort(new TimeoutError(request.reason))
      return request.kind === 'state' ? { kind: 'state', state: broker.state() } : undefined
    },
  }
}
