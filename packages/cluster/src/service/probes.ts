// Answers a platform's three probes from the application's own server. That port may be public, so
// the responses leave out the reasons, which name hosts and topics.

import type { ServiceHealth } from './member.ts'

/**
 * A request handler for `/livez` (restarts), `/readyz` (deploys) and `/startupz` (traffic). It
 * responds with 200 or 503, also before the cluster has formed.
 */
export interface Probes {
  /**
   * For `node:http`, and as middleware. With `next`, it answers exactly these paths. Without, it
   * goes by the path's last segment, and responds to any other with 404.
   */
  (
    request: { readonly url?: string | undefined; readonly method?: string | undefined },
    response: {
      writeHead(status: number, headers: Record<string, string>): unknown
      end(body: string): unknown
    },
    next?: () => unknown,
  ): void
  /** For a route of Next.js, SvelteKit, Hono or Bun. It goes by the path's last segment. */
  readonly fetch: (request: { readonly url: string }) => Promise<Response>
}

interface Probed {
  readonly health: () => Promise<ServiceHealth>
  readonly isLive: () => boolean
  readonly isClosing: () => boolean
  /** Whether `health` has ever been ready. */
  readonly hasBeenReady: () => boolean
}

const headers = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' }

export function probesOf({ health, isLive, isClosing, hasBeenReady }: Probed): Probes {
  const isReady = async (): Promise<boolean> => (await health()).isReady
  const checks = new Map<string, () => boolean | Promise<boolean>>([
    ['/livez', isLive],
    ['/readyz', isReady],
    ['/startupz', () => isLive() && !isClosing() && (hasBeenReady() || isReady())],
  ])
  const answer = async (path: string): Promise<{ status: number; body: string }> => {
    const check = checks.get(path.slice(path.lastIndexOf('/')))
    if (check === undefined) return { status: 404, body: 'not found\n' }
    return (await check()) ? { status: 200, body: 'ok\n' } : { status: 503, body: 'unavailable\n' }
  }
  const handle = (...[{ url = '', method }, response, next]: Parameters<Probes>): void => {
    const isProbe = checks.has(pathOf(url)) && (method === 'GET' || method === 'HEAD')
    if (next !== undefined && !isProbe) return void next()
    const responded = answer(pathOf(url)).then(({ status, body }) => {
      response.writeHead(status, { ...headers })
      response.end(body)
    })
    // Other middleware, such as a timeout, may have responded meanwhile.
    responded.catch(() => {})
  }
  const fetch: Probes['fetch'] = async ({ url }) => {
    const { status, body } = await answer(pathOf(url))
    return new Response(body, { status, headers })
  }
  return Object.assign(handle, { fetch })
}

function pathOf(url: string): string {
  return url.replace(/\/?(\?.*)?$/s, '')
}
