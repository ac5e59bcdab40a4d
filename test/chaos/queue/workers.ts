// The worker processes of one queue, and the events that they print.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { spawn } from '@klamm/base/fixture'
import { eventually } from '../../integration/eventually.ts'
import type { WorkerProgram } from '../../integration/interop/share-workers/programs.ts'
import type { WorkerEvent } from './history.ts'
import type { Scenario } from './scenario.ts'

export class Workers implements AsyncDisposable {
  readonly events: WorkerEvent[] = []
  readonly #directory: string
  readonly #args: readonly string[]
  readonly #running = new Map<string, ChildProcess>()

  constructor({ directory }: Scenario, brokers: readonly string[], queue: string) {
    this.#directory = directory
    this.#args = [brokers.join(), queue]
    process.once('exit', this.#killAll)
  }

  start(worker: string, { file, args, env }: WorkerProgram): void {
    const log = openSync(join(this.#directory, `${worker}.log`), 'a')
    const child = spawn(file, [...args, ...this.#args], {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', log],
    })
    closeSync(log)
    this.#running.set(worker, child)
    createInterface(child.stdout!).on('line', line => {
      const [, event, n, timeMs] = /^([a-z]+) (-?\d+) (\d+)$/.exec(line) ?? []
      if (event) this.events.push({ worker, event, n: Number(n), timeMs: Number(timeMs) })
    })
  }

  /** Kills the process with SIGKILL, and reads the rest of its output. */
  async kill(worker: string): Promise<void> {
    const child = this.#running.get(worker)
    this.#running.delete(worker)
    if (child?.kill('SIGKILL')) await once(child, 'close')
  }

  /** Polls until the condition holds. Rejects if a worker exits unexpectedly. */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    await eventually(async () => {
      for (const [worker, { exitCode, signalCode }] of this.#running) {
        if ((exitCode ?? signalCode) !== null)
          throw new Error(`${worker} exited unexpectedly; waiting for: ${what}`)
      }
      return (await condition()) || undefined
    }, what)
  }

  /** Resolves when every running worker has accepted another job. */
  async progress(): Promise<void> {
    const idle = new Set(this.#running.keys())
    let seen = this.events.length
    await this.until(`progress of ${[...idle].join(', ')}`, () => {
      for (const { worker, event } of this.events.slice(seen)) {
        if (event === 'accept') idle.delete(worker)
      }
      seen = this.events.length
      return idle.size === 0
    }).catch(cause => Promise.reject(new Error(`no job was accepted by ${[...idle]}`, { cause })))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map(worker => this.kill(worker)))
    process.off('exit', this.#killAll)
  }

  readonly #killAll = (): void => {
    for (const child of this.#running.values()) child.kill('SIGKILL')
  }
}
