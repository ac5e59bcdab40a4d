// One `klamm broker` process with a small heap, whose memory is watched.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { spawn } from '@klamm/base/fixture'
import { eventually } from '../integration/eventually.ts'
import { bundledCommand } from '../integration/package/bundled.ts'
import { floodConfig } from './floods.ts'

export interface CappedCluster {
  readonly brokerCount: number
  readonly heapMiB: number
  readonly memoryMiB: number
  readonly directory: string
  /** The first of three consecutive ports for each broker. */
  readonly firstPort: number
}

export class CappedBroker {
  readonly server: string
  /** The highest anonymous resident memory of any run so far, in MiB. */
  peakMiB = 0
  /** The logged warnings and errors, and the reasons for which connections were closed. */
  readonly lines: string[] = []
  readonly #cluster: CappedCluster
  readonly #id: number
  #child: ChildProcess | undefined

  constructor(cluster: CappedCluster, id: number) {
    this.#cluster = cluster
    this.#id = id
    this.server = this.#address(id, 0)
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null
  }

  /** The memory that counts toward a container's limit and cannot be reclaimed, in MiB. */
  get anonymousMiB(): number {
    return this.#statusMiB('RssAnon')
  }

  /** The mapped pages of code and data files, in MiB. */
  get mappedMiB(): number {
    return this.#statusMiB('RssFile')
  }

  /** Resolves when the broker is ready. */
  async start(): Promise<void> {
    const flag = `--max-old-space-size=${this.#cluster.heapMiB}`
    const child = spawn(process.execPath, [flag, bundledCommand, 'broker'], {
      env: this.#variables(),
    })
    this.#child = child
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', line => {
        if (!/"level":"info"/.test(line) || line.includes('connection closed'))
          this.lines.push(line)
      })
    }
    const watching = setInterval(() => {
      this.peakMiB = Math.max(this.peakMiB, this.anonymousMiB)
    }, 20)
    child.on('exit', () => clearInterval(watching))
    await eventually(async () => {
      const response = await this.#get('readyz').catch(() => undefined)
      return !this.isRunning || response?.ok ? true : undefined
    }, 'the broker is ready')
    if (!this.isRunning) throw new Error(`the broker exited:\n${this.lines.slice(-30).join('\n')}`)
  }

  async kill(): Promise<void> {
    if (this.#child === undefined || !this.isRunning) return
    this.#child.kill('SIGKILL')
    await once(this.#child, 'exit')
  }

  /** The limits that have refused a request, according to the metrics. */
  async refusingLimits(): Promise<string[]> {
    const text = await (await this.#get('metrics')).text()
    const samples = text.matchAll(/^klamm_memory_refusals_total\{.*limit="(\w+)".*\} [1-9]/gm)
    return [...samples].map(([, limit = '']) => limit)
  }

  #get(path: string): Promise<Response> {
    return fetch(`http://${this.#address(this.#id, 2)}/${path}`)
  }

  #address(id: number, offset: number): string {
    return `127.0.0.1:${this.#cluster.firstPort + 3 * (id - 1) + offset}`
  }

  #variables(): NodeJS.ProcessEnv {
    const { brokerCount, memoryMiB, directory } = this.#cluster
    const voters = Array.from(
      { length: brokerCount },
      (_, i) => `${i + 1}@${this.#address(i + 1, 1)}`,
    )
    const configs = Object.entries(floodConfig).map(([name, value]) => {
      return [`KLAMM_BROKER_CONFIG_${name.replaceAll('.', '_').toUpperCase()}`, `${value}`]
    })
    return {
      ...Object.fromEntries(configs),
      KLAMM_BROKER_ID: `${this.#id}`,
      KLAMM_BROKER_CLUSTER: 'bWVtb3J5LXByb29mLTAwMQ',
      KLAMM_BROKER_DATA_DIRECTORY: join(directory, `${this.#id}`),
      KLAMM_BROKER_DURABILITY: 'os',
      KLAMM_BROKER_VOTERS: voters.join(','),
      KLAMM_BROKER_CLIENTS_LISTEN: this.server,
      KLAMM_BROKER_METRICS: this.#address(this.#id, 2),
      KLAMM_BROKER_MEMORY: `${memoryMiB}MiB`,
      KLAMM_BROKER_LOG_LEVEL: 'info',
      KLAMM_BROKER_SLOW_REQUEST_MS: '600000',
    }
  }

  #statusMiB(name: string): number {
    if (!this.isRunning) return 0
    const status = readFileSync(`/proc/${this.#child?.pid}/status`, 'utf8')
    return Math.round(Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1] ?? 0) / 1024)
  }
}
