// The supervisor's control API for the CLI: HTTP on a Unix socket in the cluster's directory. Only
// the OS user who owns that directory can open it.

import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { json } from 'node:stream/consumers'
import { ConfigError, type Logger, messageOf } from '@klamm/base/env'
import type { BrokerProcesses } from '../handover/broker-processes.ts'
import type { SupervisorProgram } from '../handover/next-supervisor.ts'
import type { ProvisionSpec } from '../spec-schema.ts'
import type { Provisioner } from './provisioner.ts'
import type { TopicRequest } from './topic-requests.ts'

export interface ZoneCut {
  readonly zone: string
  readonly durationMs: number
}

export interface PlanRequest {
  readonly spec: ProvisionSpec
  /** The Klamm version of the caller. The plan shows what `apply` would do with this version. */
  readonly version: string
}

/**
 * Handles one request. Request bodies are not validated here, because they come from control.ts,
 * where they are type-checked.
 */
type RouteHandler = (body: unknown) => unknown

export class ControlServer implements AsyncDisposable {
  readonly #server: Server
  /**
   * Resolves when this supervisor's work is over. If a supervisor of another Klamm version has
   * taken over, the value holds the broker processes, which are still running. If the cluster was
   * stopped or destroyed, the value is undefined.
   */
  readonly ended: Promise<BrokerProcesses | undefined>

  private constructor(server: Server, ended: Promise<BrokerProcesses | undefined>) {
    this.#server = server
    this.ended = ended
  }

  /** The caller must hold the lock on the cluster's directory. */
  static async open(path: string, provisioner: Provisioner, log: Logger): Promise<ControlServer> {
    const ended = Promise.withResolvers<BrokerProcesses | undefined>()
    const answers: Readonly<Record<string, RouteHandler>> = {
      '/status': () => provisioner.status(),
      '/plan': asked => {
        const { spec, version } = asked as PlanRequest
        return provisioner.plan(spec, version)
      },
      '/apply': async spec => (await provisioner.apply(spec as ProvisionSpec)) ?? null,
      '/cut': cut => {
        const { zone, durationMs } = cut as ZoneCut
        return provisioner.cutZone(zone, durationMs)
      },
      '/restart': brokerId => provisioner.restartBroker(brokerId as number),
      '/topics': request => provisioner.topicRequest(request as TopicRequest),
      '/succeed': async program => {
        ended.resolve(await provisioner.handOver(program as SupervisorProgram))
        return null
      },
      '/stop': async () => {
        await provisioner.stop()
        ended.resolve(undefined)
        return null
      },
      '/destroy': async () => {
        await provisioner.destroy()
        ended.resolve(undefined)
        return null
      },
    }
    const server = createServer((request, response) => {
      const answer = answers[request.url ?? '']
      if (answer === undefined) response.writeHead(404).end()
      else void respond(request, response, answer, log)
    })
    // A killed process leaves its socket file behind.
    await rm(path, { force: true })
    server.listen(path)
    await once(server, 'listening')
    // A failed accept() must not end the supervisor.
    server.on('error', () => {})
    return new ControlServer(server, ended.promise)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = once(this.#server, 'close')
    this.#server.close()
    await closed
  }
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  answer: RouteHandler,
  log: Logger,
): Promise<void> {
  let status = 200
  let body: unknown
  try {
    body = await answer(await json(request))
  } catch (error) {
    // An error that the operator can fix is returned to the CLI but not logged. An unexpected error
    // is both returned and logged.
    status = error instanceof ConfigError ? 422 : 500
    if (status === 500) log.error('provisioning request failed', { error })
    body = { error: messageOf(error) }
  }
  response.writeHead(status, { 'content-type': 'application/json', connection: 'close' })
  response.end(JSON.stringify(body))
}
