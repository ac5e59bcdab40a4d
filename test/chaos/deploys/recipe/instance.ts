// One process of the application, as a platform and its load balancer see it.

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { spawn } from '@klamm/base/fixture'
import { eventually } from '../../../integration/eventually.ts'
import { limitCpu } from './cpu-limit.ts'

export interface InstanceOptions {
  readonly name: string
  /** For the ledger, the marks and the log. */
  readonly directory: string
  readonly cwd: string
  readonly command: readonly string[]
  readonly variables: NodeJS.Dict<string>
  readonly url: string
}

const killAfterMs = 30_000
/** Only ends what hangs. */
const patienceMs = 300_000
/** Faster probes would take much of a busy machine's CPU. */
const pollMs = 700

export class Instance implements AsyncDisposable {
  readonly name: string
  readonly url: string
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown[]>
  /** The prefix of the files by which the test and the application signal each other. */
  readonly #marks: string

  constructor({ name, directory, cwd, command, variables, url }: InstanceOptions) {
    this.name = name
    this.url = url
    this.#marks = join(directory, 'marks', `${name}-`)
    for (const each of ['marks', 'ledger']) mkdirSync(join(directory, each), { recursive: true })
    const own = { INSTANCE: name, MARKS: this.#marks, LEDGER: join(directory, 'ledger', name) }
    const env = { PATH: process.env.PATH, HOME: process.env.HOME, ...variables, ...own }
    const log = openSync(join(directory, `${name}.log`), 'a')
    const [program = '', ...args] = command
    this.#child = spawn(program, args, { cwd, env, stdio: ['ignore', log, log], detached: true })
    this.#exited = once(this.#child, 'exit')
    closeSync(log)
  }

  async limit(cores: number): Promise<void> {
    process.stdout.write(`  ${this.name} ${await limitCpu(this.#child, cores)}\n`)
  }

  /** Whether a slow job or request is open, the database has closed, or the broker is ready. */
  has(mark: 'job' | 'request' | 'closed' | 'copied'): boolean {
    return existsSync(this.#marks + mark)
  }

  /** On a new connection, because the server may close an idle one just as a request is sent. */
  get(path: string): Promise<IncomingMessage> {
    const options = { agent: false, headers: { connection: 'keep-alive' }, timeout: patienceMs }
    return new Promise((resolve, reject) => {
      const request = get(this.url + path, options, resolve).on('error', reject)
      request.on('timeout', () => request.destroy(new Error(`${this.name} does not respond`)))
    })
  }

  /** Undefined if nothing listens. */
  async status(path: string): Promise<number | undefined> {
    return (await this.get(path).catch(() => undefined))?.resume().statusCode
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    await eventually(
      async () => {
        const end = this.#child.exitCode ?? this.#child.signalCode
        assert.equal(end, null, `${this.name} exited with ${end} before it ${what}`)
        return (await holds()) || (await sleep(pollMs, undefined))
      },
      `${this.name} ${what}`,
      patienceMs,
    )
  }

  /** Lets the start of a broken build throw. */
  async failStart(): Promise<void> {
    writeFileSync(`${this.#marks}signal`, '')
    await eventually(
      async () => this.#child.exitCode !== null || undefined,
      `${this.name} exits`,
      patienceMs,
    )
    assert.notEqual(this.#child.exitCode, 0, `${this.name} hid its failed start`)
  }

  async stop(): Promise<void> {
    assert.ok(this.#child.kill('SIGTERM'), `${this.name} exited before its signal`)
    writeFileSync(`${this.#marks}signal`, '')
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), killAfterMs)
    const [code, signal] = await this.#exited
    clearTimeout(timer)
    assert.equal(code, 0, `${this.name} stopped with ${code ?? signal}`)
    assert.ok(this.has('closed'), `${this.name} exited before its database had closed`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exited
  }
}
