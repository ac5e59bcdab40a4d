// The other end of control-server.ts: finds the process that has a cluster, or starts it.

import { access, constants, mkdir, readFile } from 'node:fs/promises'
import { request } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { ConfigError, silentLogger } from '@klamm/base/env'
import { nodeClock, siblingUrl, systemCode } from '@klamm/base/node'
import { checkedConfig } from '../config-names.ts'
import type { AskedPlan, ZoneCut } from './control-server.ts'
import { interrupt, type Operation, readJournal } from './journal.ts'
import { logName, type SupervisorProgram, spawnSupervisor } from './next-supervisor.ts'
import { newCluster, planSteps, textOfStep } from './plan-steps.ts'
import type { ProvisionStatus } from './provisioner.ts'
import { startSpec, wantedCluster } from './settings.ts'
import {
  type CheckedProvision,
  checkChange,
  checkName,
  checkProvision,
  type ProvisionSpec,
} from './spec.ts'
import { stateOf } from './state.ts'
import { versionHere } from './version.ts'

/** The names of unix sockets are short, on every system. */
const maxSocketPath = 100

const pollMs = 50

/** From one supervisor to the next: no broker starts meanwhile. */
const successionLimitMs = 60_000

function ownProgram(): SupervisorProgram {
  const main = fileURLToPath(siblingUrl('./supervisor-main', import.meta.url))
  return { node: process.execPath, main }
}

/** A provisioned cluster on this machine, by its name. */
export class ProvisionedCluster {
  readonly #directory: string
  readonly #socket: string

  /** `home` has all of them. Throws ConfigError. */
  constructor(home: string, name: string) {
    checkName(name)
    this.#directory = join(home, name)
    this.#socket = join(this.#directory, 'control')
    if (Buffer.byteLength(this.#socket) > maxSocketPath) {
      throw new ConfigError(`${this.#directory}: the path is too long; choose another with --home`)
    }
  }

  /** Also when nobody runs it. Undefined: there is no such cluster. */
  async status(): Promise<ProvisionStatus | undefined> {
    const status = await this.#ask<ProvisionStatus>('/status')
    if (status !== undefined) return status
    const { spec, operations } = await readJournal(this.#directory)
    // Whoever carried them out is gone.
    interrupt(operations)
    if (operations.length === 0) return undefined
    const left = operations.map(operation => {
      return operation.state === 'running'
        ? { ...operation, state: 'interrupted' as const }
        : operation
    })
    const state = stateOf(left, false)
    const nobody = { pid: undefined, version: undefined, clusterId: undefined, brokers: [] }
    return { ...nobody, state, operations: left, spec }
  }

  /** What `apply` would do. Starts nothing. Throws ConfigError when it cannot be done. */
  async plan(spec: ProvisionSpec): Promise<readonly string[]> {
    const { begunWith, spec: before } = await readJournal(this.#directory)
    const checked = checkProvision(spec, before)
    await checkFiles(checked)
    const version = versionHere()
    const asked: AskedPlan = { spec, version }
    const steps = await this.#ask<readonly string[]>('/plan', asked)
    if (steps !== undefined) return steps
    const wanted = wantedCluster(checked, {}, version)
    checkChange(before, checked)
    const first = { kind: begunWith === undefined ? 'create' : 'start' } as const
    const others = begunWith === undefined ? planSteps(wanted, newCluster(wanted)) : []
    return [first, ...others].map(textOfStep)
  }

  /**
   * Makes the cluster what `spec` says, and leaves it running. Resolves with what was done;
   * undefined when it was so already. Throws ConfigError when it cannot be; to try again goes on.
   */
  async apply(spec: ProvisionSpec): Promise<Operation | undefined> {
    const { spec: before } = await readJournal(this.#directory)
    await checkFiles(checkProvision(spec, before))
    await this.#supervised()
    await this.#succeeded()
    const done = await this.#ask<Operation | null>('/apply', spec)
    if (done === undefined) throw new ConfigError('whoever has the cluster has ended; apply again')
    return done ?? undefined
  }

  /**
   * Cuts the brokers of a zone off from all others for `durationMs`, to see how clients bear that.
   * Resolves when they are back and have everything. Throws ConfigError when it does not run.
   */
  async cutZone(zone: string, durationMs: number): Promise<void> {
    const cut: ZoneCut = { zone, durationMs }
    const done = await this.#ask('/cut', cut)
    if (done === undefined) throw new ConfigError('nobody runs the cluster: apply it first')
  }

  /** Ends its brokers in order, if they run; `apply` starts them again. */
  async stop(): Promise<void> {
    await this.#ask('/stop')
  }

  /** Deletes it with everything in it. */
  async destroy(): Promise<void> {
    // Somebody who is killed over it has left the rest to the next one.
    do await this.#supervised()
    while ((await this.#ask('/destroy')) === undefined)
  }

  /** Somebody has the cluster; if nobody did, a process that outlives this one. */
  async #supervised(): Promise<void> {
    if ((await this.#ask('/status')) !== undefined) return
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    const child = spawnSupervisor(ownProgram(), this.#directory, 'ignore')
    while ((await this.#ask('/status')) === undefined) {
      // Of two that start at once one has the cluster in the end, and both ask it.
      if (child.exitCode !== null && child.exitCode !== 0) {
        const log = await readFile(join(this.#directory, logName), 'utf8')
        const [last = ''] = log.trimEnd().split('\n').slice(-1)
        throw new ConfigError(`the cluster cannot be supervised: ${last}`)
      }
      await nodeClock.sleep(pollMs)
    }
  }

  /** Whoever has the cluster is of our version: if he was not, he has handed it over. */
  async #succeeded(): Promise<void> {
    const version = versionHere()
    const isOurs = async () => (await this.#ask<ProvisionStatus>('/status'))?.version === version
    if (await isOurs()) return
    await this.#ask('/succeed', ownProgram())
    const deadlineMs = nodeClock.monotonicMs() + successionLimitMs
    while (!(await isOurs())) {
      if (nodeClock.monotonicMs() >= deadlineMs) {
        throw new ConfigError(
          `the new version has not taken over: see ${this.#directory}/${logName}`,
        )
      }
      await nodeClock.sleep(pollMs)
    }
  }

  /** Undefined: nobody is there, or is no more. */
  async #ask<T>(path: string, body?: unknown): Promise<T | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<T | undefined>()
    const sent = request({ socketPath: this.#socket, path, method: 'POST' }, response => {
      const isDone = response.statusCode === 200
      json(response).then(answer => {
        if (isDone) resolve(answer as T)
        else reject(new ConfigError((answer as { readonly error: string }).error))
      }, reject)
    })
    sent.on('error', error => {
      const gone = ['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE']
      if (gone.includes(systemCode(error) ?? '')) resolve(undefined)
      else reject(error)
    })
    sent.end(JSON.stringify(body ?? null))
    return promise
  }
}

/** Each broker would say so when it starts, and nobody looks there first. Throws ConfigError. */
async function checkFiles(spec: CheckedProvision): Promise<void> {
  const { tls, listeners } = spec.access
  for (const [name, path] of Object.entries(tls ?? {})) {
    if (path === undefined) continue
    try {
      await access(path, constants.R_OK)
    } catch (error) {
      const message = `access.tls.${name}: ${path} cannot be read: ${systemCode(error)}`
      throw new ConfigError(message, { cause: error })
    }
  }
  for (const { protocol } of listeners.filter(each => each.protocol.endsWith('SSL'))) {
    const { certificatesOf } = await import('../certificates.ts')
    certificatesOf(checkedConfig(startSpec(spec, '').config ?? {}), protocol, silentLogger)
  }
}
