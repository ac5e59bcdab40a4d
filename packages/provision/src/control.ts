// The client of control-server.ts: connects to a cluster's supervisor, starting one if needed.

import { access, constants, mkdir, readFile } from 'node:fs/promises'
import { request } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { ConfigError, silentLogger } from '@klamm/base/env'
import { checkNotWindows, nodeClock, siblingUrl, systemCode } from '@klamm/base/node'
import { readClusterRecord } from '@klamm/cluster/internal/directory/cluster-directory'
import { checkedConfig } from '@klamm/node/config/config-names'
import { openKeysFile } from '@klamm/node/security/iam/keys-file'
import { logName, type SupervisorProgram, spawnSupervisor } from './handover/next-supervisor.ts'
import { installedVersion } from './handover/version.ts'
import { newCluster, planSteps, textOfStep } from './plan/plan-steps.ts'
import { desiredCluster, listenerName, startSpec } from './plan/settings.ts'
import { checkChange, checkName, checkProvision } from './spec.ts'
import type { CheckedProvision, ProvisionSpec } from './spec-schema.ts'
import { stateOf } from './state.ts'
import { dataDirectoryIn, markInterrupted, type Operation, readStateFile } from './state-file.ts'
import type { PlanRequest, ZoneCut } from './supervisor/control-server.ts'
import type { ProvisionStatus } from './supervisor/provisioner.ts'
import type {
  TopicArgument,
  TopicRequestName,
  TopicResult,
  TopicValue,
} from './supervisor/topic-requests.ts'

/** Every operating system limits the length of a Unix socket path. */
const maxSocketPath = 100

const pollMs = 50

/**
 * How long to wait for a new supervisor to take over from the old one, in ms. This does not have to
 * allow for broker startup, because no broker starts during the takeover.
 */
const takeoverTimeoutMs = 60_000

function ownProgram(): SupervisorProgram {
  const main = fileURLToPath(siblingUrl('./supervisor-main', import.meta.url))
  return { node: process.execPath, main }
}

/** A provisioned cluster on this machine, identified by its name. */
export class ProvisionedCluster {
  readonly #directory: string
  readonly #socket: string
  #lifetime: 'independent' | 'dependent' = 'independent'

  /**
   * `home` is the directory that contains all provisioned clusters. Throws ConfigError if the name
   * is invalid or the resulting socket path is too long.
   */
  constructor(home: string, name: string) {
    checkNotWindows('provisioning')
    checkName(name)
    this.#directory = join(home, name)
    this.#socket = join(this.#directory, 'control')
    if (Buffer.byteLength(this.#socket) > maxSocketPath) {
      throw new ConfigError(
        `${this.#directory}: the path is too long for a Unix socket; choose a shorter one with --home`,
      )
    }
  }

  /**
   * @private Makes every supervisor that is spawned after this call stop when this process exits,
   * even if this process is killed.
   */
  stopWithThisProcess(): void {
    this.#lifetime = 'dependent'
  }

  /**
   * The cluster's status, even if no supervisor is running. Undefined if there is no such cluster.
   */
  async status(): Promise<ProvisionStatus | undefined> {
    const status = await this.#request<ProvisionStatus>('/status')
    if (status !== undefined) return status
    const { spec, operations, grownBytes } = await readStateFile(this.#directory)
    // No supervisor is running, so unfinished operations were interrupted.
    markInterrupted(operations)
    if (operations.length === 0) return undefined
    const state = stateOf(operations, false)
    const noSupervisor = { pid: undefined, version: undefined, clusterId: undefined, brokers: [] }
    return { ...noSupervisor, state, operations, spec, expandedBytes: grownBytes }
  }

  /**
   * The steps that `apply` would run. Starts nothing. Throws ConfigError if `apply` would reject
   * the spec.
   */
  async plan(spec: ProvisionSpec): Promise<readonly string[]> {
    const { begunWith, spec: before } = await readStateFile(this.#directory)
    const checked = checkProvision(spec, before)
    await checkFiles(checked)
    const version = installedVersion()
    const asked: PlanRequest = { spec, version }
    const steps = await this.#request<readonly string[]>('/plan', asked)
    if (steps !== undefined) return steps
    const wanted = desiredCluster(checked, {}, version)
    checkChange(before, checked)
    const first = { kind: begunWith === undefined ? 'create' : 'start' } as const
    const others = begunWith === undefined ? planSteps(wanted, newCluster(wanted)) : []
    return [first, ...others].map(textOfStep)
  }

  /**
   * Brings the cluster to the state in `spec` and leaves it running. Resolves with the record of
   * the operation, or undefined if nothing had to change. Throws ConfigError on failure; call
   * `apply` again to resume from where it failed.
   */
  async apply(spec: ProvisionSpec): Promise<Operation | undefined> {
    const { spec: before } = await readStateFile(this.#directory)
    await checkFiles(checkProvision(spec, before))
    await this.#ensureSupervisor()
    await this.#ensureSameVersion()
    const done = await this.#request<Operation | null>('/apply', spec)
    if (done === undefined)
      throw new ConfigError('the supervisor exited during the operation; run apply again to resume')
    return done ?? undefined
  }

  /**
   * Isolates the brokers of a zone for `durationMs`, to test how clients handle a zone outage.
   * Resolves when they are in sync again. Throws ConfigError if the cluster is not running.
   */
  async cutZone(zone: string, durationMs: number): Promise<void> {
    const cut: ZoneCut = { zone, durationMs }
    await this.#requestRunning('/cut', cut)
  }

  /** @private Restarts a broker gracefully. Throws ConfigError if the cluster is not running. */
  async restartBroker(brokerId: number): Promise<void> {
    await this.#requestRunning('/restart', brokerId)
  }

  /**
   * @private Returns the number of brokers, running or not, and the highest id ever given to a
   * broker, even to one that failed to start. Works even if no supervisor is running.
   */
  async brokerIdUsage(): Promise<{ readonly count: number; readonly highestId: number }> {
    const { brokers = [], nextBrokerId = 1 } =
      (await readClusterRecord(dataDirectoryIn(this.#directory))) ?? {}
    return { count: brokers.length, highestId: nextBrokerId - 1 }
  }

  /**
   * @private Runs an admin request for topics, such as creating one, with the permissions of the
   * cluster's owner. Throws ConfigError if the cluster is not running.
   */
  topicRequest<N extends TopicRequestName>(
    name: N,
    argument: TopicArgument<N>,
  ): Promise<TopicResult<TopicValue<N>>> {
    return this.#requestRunning('/topics', { name, argument })
  }

  /** Shuts down the running brokers gracefully; `apply` starts them again. */
  async stop(): Promise<void> {
    await this.#request('/stop')
  }

  /** Deletes the cluster and all its data. */
  async destroy(): Promise<void> {
    // If the supervisor is killed during the deletion, start another supervisor to finish the
    // deletion.
    do await this.#ensureSupervisor()
    while ((await this.#request('/destroy')) === undefined)
  }

  /** Ensures that a supervisor is running; spawns a detached one if not. */
  async #ensureSupervisor(): Promise<void> {
    if ((await this.#request('/status')) !== undefined) return
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    const spawn = () => spawnSupervisor(ownProgram(), this.#directory, this.#lifetime)
    let child = spawn()
    while ((await this.#request('/status')) === undefined) {
      // The spawned supervisor exits with code 0 if another process holds the cluster's lock. That
      // process may have been shutting down, so try again with a new supervisor.
      if (child.exitCode === 0) child = spawn()
      else if (child.signalCode !== null) {
        const killed = `the supervisor was killed by ${child.signalCode} during startup`
        throw new ConfigError(`${killed}; try again`)
      } else if (child.exitCode !== null) {
        const log = await readFile(join(this.#directory, logName), 'utf8')
        const [last = ''] = log.trimEnd().split('\n').slice(-1)
        throw new ConfigError(`the supervisor failed to start: ${last}`)
      }
      await nodeClock.sleep(pollMs)
    }
  }

  /**
   * If the supervisor runs another Klamm version, requests a handover to this version and waits for
   * the handover to finish.
   */
  async #ensureSameVersion(): Promise<void> {
    const version = installedVersion()
    const isOurs = async () =>
      (await this.#request<ProvisionStatus>('/status'))?.version === version
    if (await isOurs()) return
    await this.#request('/succeed', ownProgram())
    const deadlineMs = nodeClock.monotonicMs() + takeoverTimeoutMs
    while (!(await isOurs())) {
      if (nodeClock.monotonicMs() >= deadlineMs) {
        throw new ConfigError(
          `the new supervisor did not take over in time: see ${this.#directory}/${logName}`,
        )
      }
      await nodeClock.sleep(pollMs)
    }
  }

  async #requestRunning<T>(path: string, body: unknown): Promise<T> {
    const done = await this.#request<T>(path, body)
    if (done === undefined) throw new ConfigError('the cluster is not running; run apply first')
    return done
  }

  /**
   * Sends a request to the supervisor. Resolves with undefined if no supervisor is running, or if
   * it exits before it responds.
   */
  async #request<T>(path: string, body?: unknown): Promise<T | undefined> {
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

/**
 * Checks the TLS files and the IAM keys file before any broker uses them, so that a problem is
 * thrown to the caller as a ConfigError instead of appearing only in a broker's log file.
 */
async function checkFiles(spec: CheckedProvision): Promise<void> {
  const { tls, iam, listeners } = spec.access
  for (const [name, path] of Object.entries(tls ?? {})) {
    if (path === undefined) continue
    try {
      await access(path, constants.R_OK)
    } catch (error) {
      const message = `access.tls.${name}: ${path} cannot be read: ${systemCode(error)}`
      throw new ConfigError(message, { cause: error })
    }
  }
  for (const listener of listeners.filter(each => each.protocol.endsWith('SSL'))) {
    const { certificatesOf } = await import('@klamm/node/security/tls/certificates')
    certificatesOf(
      checkedConfig(startSpec(spec, '').config ?? {}),
      listenerName(listener),
      silentLogger,
    )
  }
  if (iam?.keys !== undefined) openKeysFile(iam.keys, silentLogger)
}
