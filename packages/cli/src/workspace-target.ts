// Finds the jobs of the application in whose workspace a command runs, if it was given no address
// and nothing listens at the default one.

import { existsSync } from 'node:fs'
import { NetworkError, silentLogger } from '@klamm/base/env'
import { SocketNetwork } from '@klamm/base/node'
import {
  findDevelopmentDirectory,
  productionSign,
} from '@klamm/cluster/internal/service/development-directory'
import { warn } from './config-file.ts'
import type { GlobalOptions } from './options.ts'

/** Resolves with the options to change. `cleanup` must last as long as the command. */
export async function workspaceTarget(
  { brokers, timeout }: Pick<GlobalOptions, 'brokers' | 'timeout'>,
  cleanup: AsyncDisposableStack,
  host: Pick<NodeJS.Process, 'env' | 'cwd'> = process,
): Promise<Partial<GlobalOptions>> {
  const { env } = host
  const named = env.KLAMM_BROKER_DATA_DIRECTORY || env.KLAMM_BROKER_DATA
  if (!named && productionSign(env) !== undefined) return {}
  const dataDirectory = named || findDevelopmentDirectory(host.cwd(), warn)
  if (!existsSync(dataDirectory)) return {}
  if (!(await isRefused(brokers))) {
    const advice = `for the jobs and topics of this workspace, pass --data-directory ${dataDirectory}`
    if (!named) warn(`using the cluster at ${brokers}; ${advice}`)
    return {}
  }
  // Only its service knows all the settings of such a directory, so no broker is started on it.
  if (named) return { dataDirectory }
  // As one more process of the workspace, the command works while the others stop and restart.
  const { startMember } = await import('@klamm/cluster/internal/service/start-broker')
  const settings = { dataDirectory, env, logger: silentLogger, handleSignals: false }
  const starting = startMember(settings, { isOnDemand: false })
  const broker = cleanup.use(await starting)
  await broker.ready({ timeoutMs: timeout * 1_000 })
  const { options } = broker.client().origin()
  return { brokers: `${options.brokers}`, network: options.env?.network }
}

async function isRefused(address: string): Promise<boolean> {
  const [host = '', port] = address.split(':')
  try {
    const stream = await new SocketNetwork().connect({ kind: 'tcp', host, port: Number(port) })
    stream.destroy()
    return false
  } catch (error) {
    return error instanceof NetworkError && error.code === 'refused'
  }
}
