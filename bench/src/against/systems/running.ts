// The processes of a running cluster: their resource use and their shutdown.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { openSync, readFileSync, rmSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { anonymousMbOf, cpuSecondsOf } from '../../processes.ts'
import {
  type ClusterPlan,
  type OwnTool,
  portsPerBroker,
  type Shape,
  type System,
} from './system.ts'
import { tlsFilesIn, writeCertificate } from './tls.ts'

export class RunningCluster implements AsyncDisposable {
  readonly bootstrapServers: readonly string[]
  readonly shape: Shape
  readonly tool: OwnTool | undefined
  readonly startedMs = performance.now()
  /** Removed at the end. */
  readonly directory: string
  readonly #processes: readonly ChildProcess[]
  readonly #commands: ClusterPlan['commands']
  readonly #stopped = new AbortController()

  private constructor(
    { bootstrapServers, commands }: ClusterPlan,
    shape: Shape,
    tool: OwnTool | undefined,
    directory: string,
  ) {
    this.bootstrapServers = bootstrapServers
    this.shape = shape
    this.tool = tool
    this.directory = directory
    this.#commands = commands
    this.#processes = commands.map(({ file, args, env, user }, i) => {
      const log = openSync(join(directory, `broker-${i + 1}.log`), 'a')
      return spawn(file, args, { stdio: ['ignore', log, log], cwd: directory, env, ...user })
    })
    process.once('exit', this.#onExit)
  }

  /** Resolves when the processes are spawned, before they serve requests. */
  static async start(system: System, shape: Shape, minPort = 21_000): Promise<RunningCluster> {
    const ports = await freePorts(minPort, shape.brokers * portsPerBroker)
    const directory = await mkdtemp(join(tmpdir(), `klamm-bench-${system.name}-`))
    // Stays registered if `plan` fails.
    const remove = (): void => rmSync(directory, { recursive: true, force: true })
    process.once('exit', remove)
    if (shape.hasTls) writeCertificate(directory)
    const plan = await system.plan(shape, directory, ports)
    process.off('exit', remove)
    return new RunningCluster(plan, shape, system.tool, directory)
  }

  /** Aborted with the cluster: a load left running would connect to the next one on these ports. */
  get signal(): AbortSignal {
    return this.#stopped.signal
  }

  /** For Klamm's client. */
  get clientOptions(): { brokers: readonly string[]; ssl?: { ca: string } } {
    const brokers = this.bootstrapServers
    if (!this.shape.hasTls) return { brokers }
    return { brokers, ssl: { ca: readFileSync(tlsFilesIn(this.directory).truststore, 'utf8') } }
  }

  /** Throws with the last output of a broker that has exited unexpectedly. */
  check(): void {
    for (const [i, { exitCode, signalCode }] of this.#processes.entries()) {
      if (exitCode === null && signalCode === null) continue
      const said = readFileSync(join(this.directory, `broker-${i + 1}.log`), 'utf8')
      throw new Error(`broker ${i + 1} exited (${signalCode ?? exitCode}): ${said.slice(-2_000)}`)
    }
  }

  /** Resolves when every broker accepts connections. */
  async listening(): Promise<void> {
    for (const server of this.bootstrapServers) {
      const [host = '', port] = server.split(':')
      for (let isOpen = false; !isOpen; await sleep(100)) {
        this.check()
        const socket = connect(Number(port), host)
        isOpen = await once(socket, 'connect').then(Boolean, () => false)
        socket.destroy()
      }
    }
  }

  get pids(): number[] {
    return this.#running().flatMap(({ pid }) => pid ?? [])
  }

  /** User and system CPU time of all brokers and their child processes so far, in seconds. */
  get cpuSeconds(): number {
    return cpuSecondsOf(this.pids)
  }

  /** Anonymous resident memory of all brokers. */
  get memoryMb(): number {
    return anonymousMbOf(this.pids)
  }

  /** The disk space of all brokers. */
  get diskMb(): number {
    // `du` exits with an error if retention deletes a file meanwhile, but still prints the sum.
    const { stdout } = spawnSync('du', ['-sk', this.directory], { encoding: 'utf8' })
    return (Number.parseInt(stdout, 10) * 1_024) / 1e6
  }

  /** Resolves when the last broker has exited. SIGSTOP only freezes it, for good. */
  async endLast(signal: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP'): Promise<void> {
    this.check()
    const child = this.#processes.at(-1) as ChildProcess
    child.kill(signal)
    if (signal !== 'SIGSTOP') await once(child, 'exit')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#running()
    const ended = running.map(child => once(child, 'exit'))
    this.#kill()
    process.off('exit', this.#onExit)
    await Promise.all(ended)
    await rm(this.directory, { recursive: true, force: true })
  }

  readonly #onExit = (): void => {
    this.#kill()
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 })
  }

  #kill(): void {
    this.#stopped.abort()
    for (const [i, child] of this.#processes.entries()) {
      child.kill(this.#commands[i]?.stopSignal ?? 'SIGKILL')
    }
  }

  #running(): ChildProcess[] {
    return this.#processes.filter(({ exitCode, signalCode }) => exitCode === null && !signalCode)
  }
}

/** The first port of a range of consecutive free ports. */
export async function freePorts(minPort: number, count: number): Promise<number> {
  for (let first = minPort; ; first += count) {
    const servers = await Promise.all(Array.from({ length: count }, (_, i) => listen(first + i)))
    for (const server of servers) server?.close()
    if (!servers.includes(undefined)) return first
  }
}

function listen(port: number): Promise<ReturnType<typeof createServer> | undefined> {
  return new Promise(resolve => {
    const server = createServer()
    server.once('error', () => resolve(undefined))
    server.listen(port, '127.0.0.1', () => resolve(server))
  })
}
