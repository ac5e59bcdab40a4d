// The member behind `defaultBroker()` where something else in the process runs the cluster: a test
// cluster, or a thread's parent. It is only a client, and closing it stops no broker.

import { untilAborted } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { ClusterWatch } from './cluster-watch.ts'
import { defaultLog } from './default-log.ts'
import { onDemandEnv } from './keep-alive.ts'
import { LifecycleRunner } from './lifecycle-runner.ts'
import type { Member, Route } from './member.ts'
import { ServiceBroker } from './service-broker.ts'
import { serviceClient } from './service-client.ts'

/** How `ready` polls: the time for an attempt and the pause, in ms. */
const waitingMs = { attempt: 5_000, pause: 200 }

export function brokerOver(
  route: Route,
  facts: Pick<Member, 'name' | 'clusterId'> & Partial<Pick<Member, 'id' | 'metrics'>>,
): Promise<ServiceBroker> {
  const options = { clientId: 'klamm-health', env: onDemandEnv, logger: 'silent' } as const
  const watch = new ClusterWatch(() => serviceClient(route, options).admin())
  const member: Member = {
    id: -1,
    route,
    registry: 'read the URL where the cluster was started',
    lost: new Promise(() => {}),
    async ready(signal) {
      while (await untilAborted(watch.obstacle(waitingMs.attempt), signal))
        await nodeClock.sleep(waitingMs.pause, signal)
    },
    startProblem: async () =>
      watch.hasBeenUsable ? undefined : (await watch.obstacle(waitingMs.attempt))?.message,
    health: () => watch.serviceHealth(),
    metrics: async () => '',
    announceClosing() {},
    stop: async () => void (await watch[Symbol.asyncDispose]()),
    ...facts,
  }
  const runner = new LifecycleRunner(defaultLog(), {})
  return ServiceBroker.start(Promise.resolve(member), runner, {
    isOnDemand: true,
    handlesSignals: () => false,
  })
}
