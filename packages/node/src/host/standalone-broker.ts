// The broker that the `klamm broker` command runs. It logs to standard output and serves metrics by
// default.

import type { Logger } from '@klamm/base/env'
import { checkOptions } from '@klamm/base/env'
import { type CrashCount, countStart } from '../directory/crash-count.ts'
import { defaultPort, ObserveServer } from '../metrics/http.ts'
import type { RequestStates } from '../metrics/routes.ts'
import { nodeLogger } from '../run/open-node.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import type { HostBroker } from './host-broker.ts'
import { RestartedBroker } from './restarted-broker.ts'

export type StandaloneBroker = Pick<HostBroker, 'ids' | 'ready' | 'stop'>

/**
 * Starts the broker. To wait until it serves clients, await its `ready()` method. In a new cluster,
 * this function first waits for all voters. Rejects with ConfigError for problems that the operator
 * can fix.
 */
export async function startHostBroker(
  settings: BrokerSettings,
  options: { signal: AbortSignal; onFailure: (error: unknown) => void },
): Promise<StandaloneBroker> {
  checkOptions('startHostBroker', options)
  const { signal, onFailure } = options
  const { brokerId = -1, listeners } = settings
  const log = nodeLogger(settings)
  if (listeners.length === 0)
    log.warn(
      'no client listener is configured, so only clients from startBroker can connect; ' +
        'set clients.listen to accept other clients',
    )
  let hasFailed = false
  const broker = new RestartedBroker(settings, { log, signal, mode: 'standalone' }, error => {
    hasFailed = true
    onFailure(error)
  })
  await using stack = new AsyncDisposableStack()
  let crashes: CrashCount | undefined
  const states = async () => {
    const state = broker.current?.state() ?? { brokerId, report: undefined }
    const report = state.report && { ...state.report, ...(crashes && { breaks: crashes.count }) }
    return [{ ...state, report }]
  }
  stack.use(await openServer(settings, states, log))
  await broker.start()
  crashes = countStart(settings.dataDirectory, log)
  const server = stack.move()
  return {
    ids: broker.current?.ids,
    ready: () => broker.ready(),
    stop: async handOverMs => {
      await using _server = server
      const result = await broker.stop(handOverMs)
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
  // The image sets it, because a platform's probes come from outside the container.
  const host = process.env.KLAMM_PROBES_HOST || '127.0.0.1'
  const usual = { host, port: defaultPort, token, isProbesOnly: host !== '127.0.0.1' }
  const server = await ObserveServer.openIfFree(usual, states)
  if (server === undefined)
    log.warn('metrics are disabled: the default port is in use', { defaultPort })
  return server
}
