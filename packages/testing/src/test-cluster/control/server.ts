// Serves the control API of a cluster on the loopback interface.

import { getRequestListener } from '@hono/node-server'
import { createLogger, standardError } from '@klamm/base/node'
import { checkToken, newToken } from '@klamm/cluster/http/access'
import { listen } from '@klamm/cluster/http/listen'
import type { ControlAccess, ControlOptions } from '../control-options.ts'
import { controlApp } from './app.ts'
import type { Controlled } from './session.ts'

export interface ControlServer extends AsyncDisposable {
  readonly access: ControlAccess
}

/** Rejects with ConfigError if the port is in use or an option is invalid. */
export async function serveControl(
  controlled: Controlled,
  { port, token = newToken() }: ControlOptions,
): Promise<ControlServer> {
  checkToken('the control token', token)
  const app = controlApp(controlled, token, createLogger({ destination: standardError }))
  // Do not replace the globals `Request` and `Response`: the program under test may use them.
  const handler = getRequestListener(app.fetch, { overrideGlobalObjects: false })
  const place = { name: 'the control API', host: '127.0.0.1', port, defaultPort: 0 }
  const { origin: url, close } = await listen(handler, place)
  const brokers = controlled.cluster.bootstrapServers.join(',')
  const [registryUrl] = controlled.cluster.schemaRegistryUrls
  const env = {
    KAFKA_BROKERS: brokers,
    // Otherwise a `klamm` command in a test would reach the user's own cluster.
    KLAMM_BROKERS: brokers,
    KLAMM_CONTROL_URL: url,
    KLAMM_CONTROL_TOKEN: token,
    ...(registryUrl !== undefined && {
      SCHEMA_REGISTRY_URL: registryUrl,
      KLAMM_SCHEMA_REGISTRY: registryUrl,
    }),
  }
  return { access: { url, token, env }, [Symbol.asyncDispose]: close }
}
