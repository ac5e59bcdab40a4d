// How requests reach a host: directly, or through the proxy of an option or of HTTPS_PROXY.

import { exchange, type HttpRequest, type HttpResponse } from '@klamm/base/node'
import { parseProxy } from '../../config/backup-url.ts'
import type { Variables } from './variables.ts'

export class Route {
  readonly #proxy: URL | undefined
  readonly #isOptional: boolean
  /** Whether the last response came without the proxy, so that the next request omits it. */
  #isDirect = false

  constructor(proxy?: URL, isOptional: boolean = false) {
    this.#proxy = proxy
    this.#isOptional = isOptional
  }

  /** `proxy` is that of the option. */
  static to(url: URL, proxy: string | undefined, variables: Variables): Route {
    // Node ignores the variable, so it may be set for other programs and not lead to the store.
    return proxy === undefined
      ? new Route(proxyIn(variables, url), true)
      : new Route(parseProxy(proxy))
  }

  async exchange(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
    const proxy = this.#proxy
    const first = exchange({ ...request, proxy: this.#isDirect ? undefined : proxy }, signal)
    if (proxy === undefined || !this.#isOptional) return await first
    // A proxy may refuse the host or replace its certificate, and a bucket's policy may refuse the
    // proxy's address. Every request of a backup can be repeated.
    const works = (sent: Promise<HttpResponse>): Promise<boolean> =>
      sent.then(
        ({ status }) => status !== 403,
        () => false,
      )
    const wasDirect = this.#isDirect
    if ((await works(first)) || signal.aborted) return await first
    const second = exchange({ ...request, proxy: wasDirect ? proxy : undefined }, signal)
    if (!(await works(second))) return await first
    this.#isDirect = !wasDirect
    return await second
  }
}

/** Lower case goes first, as in curl. A proxy that is not HTTP, such as SOCKS, is ignored. */
function proxyIn(variables: Variables, { protocol, hostname, port }: URL): URL | undefined {
  const read = (name: string): string | undefined =>
    variables.get(name.toLowerCase()) ?? variables.get(name)
  const proxy = read('HTTPS_PROXY')
  if (proxy === undefined || protocol !== 'https:') return undefined
  const exempt = (read('NO_PROXY') ?? '').toLowerCase().split(/[\s,]+/)
  const names = [`.${hostname}`, `.${hostname}:${port || 443}`]
  const covers = (entry: string): boolean =>
    entry === '*' || names.some(name => name.endsWith(entry.replace(/^\*?\.?/, '.')))
  if (exempt.some(covers)) return undefined
  try {
    return parseProxy(proxy)
  } catch {
    return undefined
  }
}
