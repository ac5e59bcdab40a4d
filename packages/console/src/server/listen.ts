// Starts a standalone HTTP server that serves the console.

import { ConfigError } from '@klamm/base/env'
import { isLoopback } from '@klamm/base/node'
import { listen } from '@klamm/cluster/http/listen'
import { createConsole } from './console.ts'
import { type ConsoleOptions, settingsOf } from './options.ts'

/** Options of `startConsole`. */
export interface ConsoleServerOptions extends ConsoleOptions {
  /** The address to listen on. Default: `127.0.0.1`. The listener has no TLS. */
  readonly host?: string | undefined
  /** 0 picks a free port. Default: 9480, or a free port if that is in use. */
  readonly port?: number | undefined
}

/** The web console on a port of its own, as `startConsole` returns it. */
export interface ConsoleServer extends AsyncDisposable {
  /** The URL to open in a browser, with the token. */
  readonly url: string
  /** Closes the port and the console. */
  close(): Promise<void>
}

const defaultPort = 9480

/** Rejects with ConfigError if an option is invalid or the given port is in use. */
export async function startConsole(options: ConsoleServerOptions): Promise<ConsoleServer> {
  const { host = '127.0.0.1', port, ...rest } = options
  if (!isLoopback(host) && settingsOf(rest).login !== undefined && !rest.allowedHosts?.length) {
    throw new ConfigError(
      `passwords would travel to the console on ${host} in clear text: listen on 127.0.0.1, or ` +
        'put a TLS proxy in front of it and add its name to allowedHosts (--allowed-host)',
    )
  }
  const web = createConsole(rest)
  const listener = await listen(web.handler, { name: 'the console', host, port, defaultPort })
  const query = web.token === undefined ? '' : `?token=${encodeURIComponent(web.token)}`
  const close = async (): Promise<void> => {
    await Promise.all([listener.close(), web.close()])
  }
  const url = `${listener.origin}${options.basePath?.replace(/\/$/, '') ?? ''}/${query}`
  return { url, close, [Symbol.asyncDispose]: close }
}
