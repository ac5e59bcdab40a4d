// Connections through an HTTP proxy, opened with CONNECT.

import type { AgentOptions } from 'node:http'
import type { LookupFunction, Socket } from 'node:net'
import { HttpsProxyAgent } from 'https-proxy-agent'

type Connect = HttpsProxyAgent<string>['connect']

/** Its errors have the proxy's host, but not its password. */
export class TunnelAgent extends HttpsProxyAgent<string> {
  /** `timeout` limits the wait for the proxy's response, and `pool.timeout` an unused tunnel. */
  constructor(proxy: URL, lookup: LookupFunction, timeout: number, pool: AgentOptions) {
    const login = Buffer.from(`${unescaped(proxy.username)}:${unescaped(proxy.password)}`)
    const authorization = { 'Proxy-Authorization': `Basic ${login.toString('base64')}` }
    // The library would print a URL's password in its debug output.
    super(proxy.origin, { ...pool, lookup, timeout, headers: proxy.username ? authorization : {} })
    Object.assign(this.options, pool)
  }

  /** The library passes the proxy's refusal on as if it were the server's response. */
  override async connect(...[request, options]: Parameters<Connect>): Promise<Socket> {
    let status: number | undefined
    request.once('proxyConnect', ({ statusCode }) => {
      status = statusCode
    })
    const failure = (problem: string) =>
      new Error(`the proxy at ${this.proxy.host} opened no tunnel: ${problem}`)
    const socket = await super.connect(request, options).catch(error => {
      throw failure(error.message || error.code)
    })
    if (status === 200) return socket
    socket.destroy()
    throw failure(`HTTP ${status}`)
  }
}

/** A password may contain a `%` that is not an escape. */
function unescaped(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
