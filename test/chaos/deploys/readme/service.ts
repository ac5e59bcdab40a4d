// Runs the README's project as a platform and its load balancer would: it knows an instance only by
// its HTTP port and its exit code.

import type { ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { present } from '@klamm/base'
import { spawn } from '@klamm/base/fixture'
import { eventually } from '../../../integration/eventually.ts'
import { inAnHour } from '../../../integration/first-deploy.ts'
import { record } from '../ledger.ts'
import type { Project } from './project.ts'

/** Each has a disk, a peer port and an HTTP port. */
export const maxMachines = 10

const killAfterMs = 30_000
const requestTimeoutMs = 60_000

export interface Instance {
  readonly role: 'api' | 'worker'
  readonly machine: number
  readonly name: string
  readonly dataDirectory: string
  readonly child: ChildProcess
  readonly requests: Set<Promise<unknown>>
}

interface ServiceOptions {
  readonly project: Project
  /** For the disks and the logs. */
  readonly directory: string
  readonly ledger: string
  readonly firstPort: number
  readonly workersHaveDisks: boolean
}

export class Service implements AsyncDisposable {
  /** The instances that have become ready, and were not told to stop. */
  readonly serving = new Set<Instance>()
  readonly #options: ServiceOptions
  readonly #secret = randomBytes(32).toString('hex')
  readonly #children: ChildProcess[] = []
  #jobCount = 0

  constructor(options: ServiceOptions) {
    this.#options = options
  }

  /** Resolves when the instance is ready. */
  async start(role: Instance['role'], machine: number): Promise<Instance> {
    const { project, directory, workersHaveDisks } = this.#options
    const name = `${role}-${this.#children.length}`
    const dataDirectory = join(directory, `data-${machine}`)
    const env = this.#variables(machine, role === 'api' || workersHaveDisks ? dataDirectory : '')
    const [command = '', ...args] = [...project.command, role, name]
    const logPath = join(directory, `${name}.log`)
    const log = openSync(logPath, 'a')
    const cwd = project.directory
    const child = spawn(command, args, { cwd, env, stdio: ['ignore', log, log], detached: true })
    closeSync(log)
    this.#children.push(child)
    const instance: Instance = { role, machine, name, dataDirectory, child, requests: new Set() }
    await eventually(async () => {
      if (child.exitCode !== null) {
        const end = readFileSync(logPath, 'utf8').slice(-2_000)
        throw new Error(`${name} exited with ${child.exitCode}. Its log ends:\n${end}`)
      }
      return (await this.get(instance, 'ready')) || undefined
    }, `${name} is ready`)
    this.serving.add(instance)
    return instance
  }

  async stop(instance: Instance, exitCode: number): Promise<void> {
    const { child, name, requests } = instance
    this.serving.delete(instance)
    await Promise.all(requests)
    if (!child.kill('SIGTERM')) throw new Error(`${name} has exited by itself`)
    const [code, signal] = await once(child, 'exit', { signal: AbortSignal.timeout(killAfterMs) })
    if (code !== exitCode) throw new Error(`${name} stopped with ${code ?? signal}`)
  }

  /** Adds a job through the next API, and writes the outcome to the ledger. */
  async add(queue: 'orders' | 'backlog', kind: 'quick' | 'child'): Promise<void> {
    const apis = [...this.serving].filter(({ role }) => role === 'api')
    const api = present(apis[this.#jobCount % apis.length], 'an API that is ready')
    const name = `${queue}-${this.#jobCount++}`
    const event = (await this.get(api, `add/${queue}/${kind}/${name}`)) ? 'added' : 'failed'
    record(join(this.#options.ledger, 'requests'), event, { name, payload: name })
  }

  /** Resolves with whether the request has succeeded. */
  async get({ machine, requests }: Instance, path: string): Promise<boolean> {
    const url = `http://127.0.0.1:${this.#options.firstPort + maxMachines + machine}/${path}`
    const request = fetch(url, { signal: AbortSignal.timeout(requestTimeoutMs) })
      .then(response => response.text().then(() => response.ok))
      .catch(() => false)
    requests.add(request)
    return await request.finally(() => requests.delete(request))
  }

  /** Not SIGKILL, which Turborepo could not pass on to its task. */
  async [Symbol.asyncDispose](): Promise<void> {
    const signal = AbortSignal.timeout(killAfterMs)
    const running = this.#children.filter(child => child.kill('SIGTERM'))
    await Promise.allSettled(running.map(child => once(child, 'exit', { signal })))
  }

  /** The README's, with this machine's values. Instances on one host also need their own ports. */
  #variables(machine: number, dataDirectory: string): NodeJS.ProcessEnv {
    const { project, firstPort } = this.#options
    const addresses = Array.from({ length: maxMachines }, (_, i) => `127.0.0.1:${firstPort + i}`)
    const own: NodeJS.Dict<string> = {
      KLAMM_BROKER_DATA_DIRECTORY: dataDirectory || undefined,
      KLAMM_BROKER_JOIN: addresses.join(),
      KLAMM_BROKER_PEERS_SECRET: this.#secret,
    }
    return {
      ...project.variables,
      ...own,
      PATH: process.env.PATH,
      HOME: process.env.HOME,
      PORT: `${firstPort + maxMachines + machine}`,
      KLAMM_BROKER_PEERS_LISTEN: addresses[machine],
      KLAMM_BROKER_BOOTSTRAP: this.#children.length < 3 ? inAnHour() : undefined,
    }
  }
}
