// Runs a broker that `startBroker` embeds in a service, inside its worker thread.

import { type Logger, TimeoutError } from '@klamm/base/env'
import { HostBroker } from '@klamm/node/host/host-broker'
import { nodeLogger } from '@klamm/node/run/open-node'
import { received } from './backup-credentials.ts'
import type { HostThreadData } from './control-messages.ts'
import { exitLimitsMs, setExitState } from './exit-stop.ts'
import { type NodeParent, type ServedBroker, serveParent } from './serve-parent.ts'

export function runHost(parent: NodeParent, data: HostThreadData): Promise<void> {
  const { host, exitState, asksBeforeTakeOver, declaredIn } = data
  const log = nodeLogger(host, parent.log)
  const exiting = new AbortController()
  const starting = HostBroker.start(received(host, parent), {
    log,
    mode: 'worker',
    signal: exiting.signal,
    beforeTakeOver: asksBeforeTakeOver ? takeOverQuestion(parent) : undefined,
    declaredIn: {
      has: clusterId => declaredIn.has(clusterId),
      add(clusterId) {
        declaredIn.add(clusterId)
        parent.post({ kind: 'usersApplied', clusterId })
      },
    },
  })
  const onEnded = (): void => setExitState(exitState, 'idle')
  setExitState(exitState, 'running')
  starting.then(broker => broker.failure).then(onEnded, onEnded)
  parent.listen(message => {
    if (message.kind !== 'exit') return
    exiting.abort(new Error('the process exits'))
    starting
      .then(broker => broker.stop(exitLimitsMs.handOver))
      .then(left => setExitState(exitState, left === undefined ? 'idle' : 'leftBehind'), onEnded)
  })
  return serveParent(
    parent,
    starting.then(broker => served(parent, broker, log)),
  )
}

function takeOverQuestion(parent: NodeParent): () => Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>()
  parent.listen(message => message.kind === 'takeOver' && resolve(message.problem))
  return () => {
    parent.post({ kind: 'takeOver' })
    return promise
  }
}

function served(parent: NodeParent, broker: HostBroker, log: Logger): ServedBroker {
  broker.onIds(ids => parent.post({ kind: 'ids', ids }))
  broker.onRegistryPort(port => parent.post({ kind: 'registryPort', port }))
  broker.onHandOverDue(isDue => parent.post({ kind: 'handOverDue', isDue }))
  broker.onCutOff(isCutOff => parent.post({ kind: 'cutOff', isCutOff }))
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
