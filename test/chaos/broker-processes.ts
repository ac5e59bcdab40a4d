// Emulates a multi-host cluster on this machine. Each broker is a separate `klamm broker` process,
// so faults affect it as they would in production.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { spawn } from '@klamm/base/fixture'
import type { BrokerNetwork } from '../../scripts/hosts/broker-network.ts'
import type { HostFaults } from '../../scripts/hosts/host-faults.ts'
import { freePorts } from '../integration/free-ports.ts'
import type { Disk } from './disk.ts'

const thisCheckout = fileURLToPath(new URL('../..', import.meta.url))
const clusterId = '4kq2Jt0hQ3GmDq0mVvY0dw'

/** The ports of each broker. If the network uses proxies, other brokers connect to `proxy`. */
const ports = ['clients', 'peers', 'metrics', 'proxy'] as const

export interface BrokerHost {
  readonly brokerId: number
  /** Injects disk and clock faults. Undefined if this machine does not support that. */
  readonly hostFaults?: HostFaults | undefined
  /** The broker's own file system. Undefined if this machine cannot mount one. */
  readonly disk?: Disk | undefined
  /** The checkout that the broker runs from at its next start; by default this one. */
  checkout?: string | undefined
  /** The path of a built `klamm` command, to run in place of the checkout's source. */
  readonly command?: string | undefined
}

interface Running {
  readonly child: ChildProcess
  /** Resolves with the exit code or the signal when the process exits. */
  readonly exited: Promise<string>
}

export class BrokerProcesses implements AsyncDisposable {
  readonly hosts: ReadonlyMap<number, BrokerHost>
  readonly network: BrokerNetwork
  readonly #directory: string
  readonly #firstPort: number
  readonly #running = new Map<number, Running>()

  private constructor(
    directory: string,
    hosts: readonly BrokerHost[],
    network: BrokerNetwork,
    firstPort: number,
  ) {
    this.#directory = directory
    this.hosts = new Map(hosts.map(host => [host.brokerId, host]))
    this.network = network
    this.#firstPort = firstPort
  }

  /** Starts all brokers and waits until they are ready. Data and log files go in `directory`. */
  static async start(
    directory: string,
    hosts: readonly BrokerHost[],
    network: BrokerNetwork,
  ): Promise<BrokerProcesses> {
    const firstPort = await freePorts(ports.length * hosts.length)
    const brokers = new BrokerProcesses(directory, hosts, network, firstPort)
    await Promise.all(brokers.brokerIds.map(id => brokers.start(id)))
    return brokers
  }

  get brokerIds(): readonly number[] {
    return [...this.hosts.keys()]
  }

  get bootstrapServers(): string[] {
    return this.brokerIds.map(id => this.#address(id, 'clients'))
  }

  /** Resolves with true when the broker is ready, or with false if it exits first. */
  async start(brokerId: number): Promise<boolean> {
    const { network } = this
    await network.open(brokerId, this.#port(brokerId, 'proxy'), this.#port(brokerId, 'peers'))
    const file = join(this.#directory, `broker-${brokerId}.yaml`)
    // JSON is valid YAML.
    writeFileSync(file, JSON.stringify(this.#settings(brokerId)))
    const host = this.hosts.get(brokerId)
    const variables = host?.hostFaults?.variables ?? []
    const main = host?.command ?? join(host?.checkout ?? thisCheckout, 'packages/cli/src/main.ts')
    const words = ['env', ...variables, process.execPath, main, 'broker', '--config', file]
    const [command = '', ...args] = [...network.command(brokerId), ...words]
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    const log = createWriteStream(join(this.#directory, `broker-${brokerId}.log`), { flags: 'a' })
    const ready = Promise.withResolvers<boolean>()
    for (const output of [child.stdout, child.stderr]) {
      output.on('data', (chunk: Buffer) => {
        log.write(chunk)
        if (chunk.includes('ready: broker')) ready.resolve(true)
      })
    }
    const exited = once(child, 'close').then(([code, signal]) => {
      log.end()
      ready.resolve(false)
      // Close the proxy, so that connection attempts fail immediately.
      if (this.#running.get(brokerId)?.child === child) network.close(brokerId)
      return `${code ?? signal}`
    })
    this.#running.set(brokerId, { child, exited })
    return ready.promise
  }

  /** Sends a signal to the broker without waiting for it to exit. */
  signal(brokerId: number, signal: NodeJS.Signals): void {
    this.#running.get(brokerId)?.child.kill(signal)
  }

  isRunning(brokerId: number): boolean {
    const { child } = this.#running.get(brokerId) ?? {}
    return child?.exitCode === null && child.signalCode === null
  }

  /** Waits for the broker to exit, and resolves with its exit code or signal. */
  async exited(brokerId: number): Promise<string> {
    return (await this.#running.get(brokerId)?.exited) ?? 'never started'
  }

  /** Resolves when the first of the brokers exits, with its ID and its exit code or signal. */
  firstExit(): Promise<string> {
    const exits = [...this.#running].map(
      async ([id, { exited }]) => `broker ${id}: ${await exited}`,
    )
    return Promise.race(exits)
  }

  /** Sends the signal, and resolves with the exit code or signal when the broker exits. */
  async stop(brokerId: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<string> {
    // Close the proxy first: the other brokers reconnect immediately to check whether this broker
    // is still alive.
    if (signal === 'SIGKILL') this.network.close(brokerId)
    this.signal(brokerId, signal)
    return this.exited(brokerId)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.brokerIds.map(id => this.stop(id, 'SIGKILL')))
    this.network[Symbol.dispose]()
  }

  #settings(brokerId: number): object {
    const advertisedAddress = (id: number): string =>
      this.#address(id, this.network.hasProxies ? 'proxy' : 'peers')
    return {
      id: brokerId,
      cluster: clusterId,
      zone: `zone-${brokerId}`,
      data: join(this.#directory, `broker-${brokerId}`),
      clients: { listen: this.#address(brokerId, 'clients') },
      peers: { listen: this.#address(brokerId, 'peers'), advertise: advertisedAddress(brokerId) },
      metrics: this.#address(brokerId, 'metrics'),
      voters: Object.fromEntries(this.brokerIds.map(id => [id, advertisedAddress(id)])),
      allowUnauthenticated: true,
      config: {
        'broker.session.timeout.ms': 3_000,
        'broker.heartbeat.interval.ms': 500,
        'min.insync.replicas': 2,
        'log.cleaner.backoff.ms': 1_000,
        'metadata.log.max.record.bytes.between.snapshots': 100_000,
      },
    }
  }

  #address(brokerId: number, which: (typeof ports)[number]): string {
    return `${this.network.host(brokerId)}:${this.#port(brokerId, which)}`
  }

  #port(brokerId: number, which: (typeof ports)[number]): number {
    return this.#firstPort + ports.length * (brokerId - 1) + ports.indexOf(which)
  }
}
