// The broker that the `klamm broker` command runs. It logs to standard output and serves metrics by
// default.

import type { Logger } from '@klamm/base/env'
import { type CrashCount, countStart } from '../directory/crash-count.ts'
import { defaultPort, ObserveServer } from '../metrics/http.ts'
import type { RequestStates } from '../metrics/routes.ts'
import { nodeLogger } from '../run/open-node.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { HostBroker } from './host-broker.ts'

export type StandaloneBroker = Pick<HostBroker, 'ids' | 'ready' | 'stop'>

/**
 * Starts the broker. To wait until it serves clients, await its `ready()` method. In a new cluster,
 * this function first waits for all voters. Rejects with ConfigError for problems that the operator
 * can fix.
 */
export async function startHostBroker(
  settings: BrokerSettings,
  { signal, onFailure }: { signal: AbortSignal; onFailure: (error: unknown) => void },
): Promise<StandaloneBroker> {
  const { brokerId = -1, listeners } = settings
  const log = nodeLogger(settings)
  if (listeners.length === 0)
    log.warn(
      'no client listener is configured, so only clients from startBroker can connect; ' +
        'set clients.listen to accept other clients',
    )
  let broker: HostBroker | undefined
  await using stack = new AsyncDisposableStack()
  let crashes: CrashCount | undefined
  const states = async () => {
    const state = broker?.state() ?? { brokerId, report: undefined }
    const report = state.report && { ...state.report, ...(crashes && { breaks: crashes.count }) }
    return [{ ...state, report }]
  }
  stack.use(await openServer(settings, states, log))
  const started = await HostBroker.start(settings, { log, signal, mode: 'standalone' })
  broker = started
  await started.opened
  crashes = countStart(settings.dataDirectory, log)
  let hasFailed = false
  void started.failure.then(error => {
    hasFailed = true
    onFailure(error)
  })
  const server = stack.move()
  return {
    ids: started.ids,
    ready: () => started.ready(),
    stop: async handOverMs => {
      await using _server = server
      const result = await started.stop(handOverMs)
      if (!hasFailed) crashes?.stoppedInOrder()
      return result
    },
  }
}

/**
 * Starts the metrics server. If no address is configured and several brokers share a host, only the
 * first broker gets the default port; the others serve no metrics.
 */
async function openServer(
  { metrics, metricsToken: token }: BrokerSettings,
  states: RequestStates,
  log: Logger,
): Promise<ObserveServer | undefined> {
  if (metrics !== undefined) return ObserveServer.open({ ...metrics, token }, states)
  const usual = { host: '127.0.0.1', port: defaultPort, token }
  const server = await ObserveServer.openIfFree(usual, states)
  if (server === undefined)
    log.warn('metrics are disabled: the default port is in use', { defaultPort })
  return server
}
