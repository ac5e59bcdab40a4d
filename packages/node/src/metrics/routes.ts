// The HTTP routes: metrics for Prometheus, and liveness, readiness and health checks.

import {
  type BrokerHealth,
  brokerHealth,
  brokerName,
  type ClusterHealth,
  clusterHealth,
  type NodeState,
} from './health.ts'

export interface HttpResponse {
  readonly status: number
  readonly type: string
  readonly body: string
}

/** The JSON body of `/healthz`. */
export interface HealthPage extends ClusterHealth {
  readonly clusterId: string | undefined
  /** Brokers that are down after a crash, according to their supervisor. */
  readonly broken: readonly { readonly brokerId: number; readonly trouble: string }[]
}

/** Collects the brokers' states. A broker that does not respond in time has no report. */
export type RequestStates = () => Promise<readonly NodeState[]>

/** An instance that runs no broker, and so has no broker's state. */
export interface DisklessInstance {
  readonly clusterId: string
  health(): Promise<{ readonly reasons: readonly string[]; readonly cluster: ClusterHealth }>
  metrics(): Promise<string>
}

export type Observed = RequestStates | DisklessInstance

export const paths = ['/metrics', '/livez', '/startupz', '/readyz', '/healthz'] as const

/** `target` is the request's path and query string. */
export async function responseFor(target: string, observed: Observed): Promise<HttpResponse> {
  const url = new URL(target, 'http://localhost')
  if (url.pathname === '/livez') return text(200, 'ok\n')
  if (url.pathname === '/startupz') return await startup(observed)
  const response =
    typeof observed === 'function' ? ofBrokers(url, observed) : ofDiskless(url, observed)
  return (await response) ?? text(404, `not found; available paths: ${paths.join(', ')}\n`)
}

const started = new WeakSet<Observed>()

/**
 * For a platform that has one check, and replaces an instance that fails it. The last instance of a
 * cluster is not ready, but has the last copy of the data.
 */
async function startup(observed: Observed): Promise<HttpResponse> {
  if (started.has(observed)) return text(200, 'started\n')
  const response = await responseFor('/readyz', observed)
  if (response.status !== 200) return response
  started.add(observed)
  return text(200, 'started\n')
}

async function ofBrokers(
  { pathname, searchParams }: URL,
  states: RequestStates,
): Promise<HttpResponse | undefined> {
  switch (pathname) {
    case '/metrics': {
      // Imported lazily, so that the metrics code is loaded only by the first scrape.
      const { contentType, scrapeText } = await import('./exposition.ts')
      const level = searchParams.get('level') === 'topic' ? 'topic' : 'partition'
      return { status: 200, type: contentType, body: await scrapeText(await states(), level) }
    }
    case '/readyz':
      return readiness((await states()).map(brokerHealth), searchParams.has('verbose'))
    case '/healthz': {
      const all = await states()
      return healthPage({
        ...clusterHealth(all),
        clusterId: all.flatMap(({ report }) => report ?? [])[0]?.clusterId,
        broken: all.flatMap(({ brokerId, trouble }) => (trouble ? [{ brokerId, trouble }] : [])),
      })
    }
    default:
      return undefined
  }
}

async function ofDiskless(
  { pathname }: URL,
  instance: DisklessInstance,
): Promise<HttpResponse | undefined> {
  switch (pathname) {
    case '/metrics':
      return { ...text(200, await instance.metrics()), type: 'text/plain; version=0.0.4' }
    case '/readyz': {
      const { reasons } = await instance.health()
      if (reasons.length === 0) return text(200, 'ready\n')
      return text(503, `${reasons.join('; ')}\nnot ready\n`)
    }
    case '/healthz': {
      const { cluster } = await instance.health()
      return healthPage({ ...cluster, clusterId: instance.clusterId || undefined, broken: [] })
    }
    default:
      return undefined
  }
}

function healthPage(page: HealthPage): HttpResponse {
  const status = page.status === 'unavailable' ? 503 : 200
  return { status, type: 'application/json', body: `${JSON.stringify(page)}\n` }
}

function readiness(brokers: readonly BrokerHealth[], isVerbose: boolean): HttpResponse {
  const waiting = brokers.filter(({ reasons }) => reasons.length > 0)
  const shown = isVerbose ? brokers : waiting
  const lines = shown.map(({ brokerId, reasons }) => {
    return `${brokerName(brokerId)}: ${reasons.length === 0 ? 'ready' : reasons.join('; ')}\n`
  })
  const isReady = waiting.length === 0
  return text(isReady ? 200 : 503, `${lines.join('')}${isReady ? 'ready' : 'not ready'}\n`)
}

function text(status: number, body: string): HttpResponse {
  return { status, type: 'text/plain; charset=utf-8', body }
}
