// The interface through which the benchmark uses a job queue, and the peers' npm packages.

import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

export interface Payload {
  /** Numbers the jobs of one run from 0. */
  readonly n: number
  readonly text: string
}

export interface BenchQueue {
  /** Resolves when the server has stored the job. */
  add(payload: Payload): Promise<unknown>
  /** `ids` are chosen by the caller, so the server must check them for duplicates. */
  addBulk(payloads: readonly Payload[], ids?: readonly string[]): Promise<unknown>
  /** Starts one worker, which holds at most `concurrency` jobs at a time. */
  work(
    concurrency: number,
    handle: (payload: Payload) => unknown,
    /** `confirms` is false if `confirmed` will not be called. */
    options?: { readonly confirms?: boolean },
  ): Promise<BenchWorker>
  /** The number of jobs that the server does not have as completed. */
  unfinished(): Promise<number>
  /** Maintenance that the system would do in the background; it is not timed. */
  maintain?(): Promise<void>
}

export interface BenchWorker {
  /** Call it after `count` jobs were handled; resolves when the server has confirmed them all. */
  confirmed(count: number): Promise<void>
  close(): Promise<void>
}

export type Purpose = 'throughput' | 'latency' | `queue-${number}`

/** One of the processes that use the same queue. */
export interface Instance {
  readonly index: number
  /** Where it may keep data. */
  readonly directory: string
}

/** Opens an empty queue that is tuned for this purpose. The server may still be starting. */
export type Contestant = (
  servers: readonly string[],
  purpose: Purpose,
  instance: Instance,
) => Promise<BenchQueue>

/** The argument of `addBulk`, for Klamm and BullMQ. */
export function bulkJobs(...[payloads, ids]: Parameters<BenchQueue['addBulk']>) {
  return payloads.map((data, i) => ({
    name: 'job',
    data,
    opts: ids ? { jobId: ids[i] } : undefined,
  }))
}

/** Counts the `completed` events of a worker. */
export class Completions {
  #count = 0
  #awaited = Number.POSITIVE_INFINITY
  readonly #reached = Promise.withResolvers<void>()

  readonly add = (): void => {
    this.#count += 1
    if (this.#count >= this.#awaited) this.#reached.resolve()
  }

  readonly reached = async (count: number): Promise<void> => {
    this.#awaited = count
    if (this.#count < count) await this.#reached.promise
  }
}

/** Repeats a call that fails while the servers form their cluster, for up to a minute. */
export async function untilReady<T>(call: () => Promise<T>): Promise<T> {
  for (const endMs = performance.now() + 60_000; ; await sleep(200)) {
    try {
      return await call()
    } catch (error) {
      if (performance.now() > endMs) throw error
    }
  }
}

const cache = fileURLToPath(new URL('../../node_modules/.cache/queues/', import.meta.url))

export const peerVersions = {
  amqplib: '2.4.6',
  bullmq: '6.9.14',
  ioredis: '6.2.0',
  nats: '2.29.3',
  pg: '8.23.1',
  'pg-boss': '12.45.0',
}

/** Installs the peers outside the workspace, so that only this benchmark downloads them. */
export function installPeers(
  versions: Readonly<Record<string, string>> = peerVersions,
  prefix = cache,
): void {
  const wanted = Object.entries(versions)
  const isInstalled = wanted.every(([name, version]) => {
    const manifest = join(prefix, 'node_modules', name, 'package.json')
    return existsSync(manifest) && JSON.parse(readFileSync(manifest, 'utf8')).version === version
  })
  if (isInstalled) return
  const packages = wanted.map(([name, version]) => `${name}@${version}`)
  const flags = ['--prefix', prefix, '--no-save', '--ignore-scripts', '--prefer-offline']
  execFileSync('npm', ['install', ...flags, ...packages], { stdio: ['ignore', 2, 2] })
}

/** The compiler does not see these packages, so the caller declares the part that it uses. */
export function loadPeer<Module>(name: keyof typeof peerVersions): Module {
  return createRequire(cache)(name)
}
