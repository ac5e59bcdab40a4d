// Runs Java programs with small heaps, each with a properties file and a log file.

import type { ChildProcess } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import {
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { delimiter, join } from 'node:path'
import { spawn } from '@klamm/base/fixture'
import { eventually } from '../../eventually.ts'

export type Properties = Readonly<Record<string, string | number | boolean>>

/** The maximum time that a start, a rebalance or a failover may take on a busy machine. */
const progressLimitMs = 300_000

export const javaFlags = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx384m']
export const javacFlags = [...javaFlags.map(flag => `-J${flag}`), '--release', '25', '-proc:none']

export class Jvms implements AsyncDisposable {
  /** The directory for properties files, log files, compiled classes and state. */
  readonly directory: string
  readonly #classPath: string
  readonly #running = new Map<string, ChildProcess>()

  constructor(libs: string, directory: string) {
    this.directory = directory
    this.#classPath = [join(libs, '*'), join(directory, 'classes')].join(delimiter)
  }

  /** Compiles a source file of this folder. */
  async compile(file: string): Promise<void> {
    const output = ['-d', join(this.directory, 'classes'), join(import.meta.dirname, file)]
    await run('javac', [...javacFlags, '-cp', this.#classPath, ...output])
  }

  /**
   * Starts a Java program. `before` is the text of a base properties file, which `properties`
   * extend or override.
   */
  start(name: string, mainClass: string, properties: Properties, before = ''): void {
    const file = join(this.directory, `${name}.properties`)
    const lines = Object.entries(properties).map(([key, value]) => `${key}=${value}\n`)
    writeFileSync(file, before + lines.join(''))
    const log = openSync(join(this.directory, `${name}.log`), 'a')
    const settings = [
      `-Djava.io.tmpdir=${this.directory}`,
      '-Dorg.slf4j.simpleLogger.showDateTime=true',
    ]
    const args = [...javaFlags, ...settings, '-cp', this.#classPath, mainClass, file]
    const child = spawn('java', args, { stdio: ['ignore', log, log] })
    this.#running.set(name, child)
    closeSync(log)
  }

  /** Kills the process with SIGKILL. */
  async kill(name: string): Promise<void> {
    const child = this.#running.get(name)
    this.#running.delete(name)
    if (child === undefined || hasExited(child)) return
    child.kill('SIGKILL')
    await once(child, 'exit')
  }

  /** Polls twice a second until the condition holds. Rejects if a program exits unexpectedly. */
  async until(what: string, condition: () => Promise<boolean>): Promise<void> {
    const attempt = async (): Promise<true | undefined> => {
      for (const [name, child] of this.#running) {
        if (hasExited(child)) throw new Error(`${name} exited while waiting for ${what}`)
      }
      if (await condition()) return true
      await new Promise(resolve => setTimeout(resolve, 500))
      return undefined
    }
    await eventually(attempt, what, progressLimitMs)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map(name => this.kill(name)))
  }
}

function hasExited(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null
}

/** Downloads Kafka's jars with Maven, once, and resolves with their directory. */
export async function fetchJars(withMirrorMaker = false): Promise<string> {
  const profile = withMirrorMaker ? ['-Pmirror'] : []
  const pom = join(import.meta.dirname, 'pom.xml')
  const libs = jarsDirectory(`interop-jars${profile.length}`, pom)
  if (!existsSync(libs)) await downloadJars(pom, libs, profile)
  return libs
}

/** The directory in `.cache` for the jars of a POM file. It changes with the file's content. */
export function jarsDirectory(name: string, pom: string): string {
  const key = hash('sha256', readFileSync(pom)).slice(0, 8)
  return join(import.meta.dirname, '../../../../.cache', `${name}-${key}`)
}

/** Creates `libs` only when all jars are there. Another process may download them meanwhile. */
export async function downloadJars(pom: string, libs: string, flags: string[] = []): Promise<void> {
  const partial = `${libs}.${process.pid}`
  // The phase `validate` checks the versions of Java and Maven.
  const goals = ['validate', 'dependency:copy-dependencies', `-DoutputDirectory=${partial}`]
  try {
    await run('mvn', ['-q', '-B', '-f', pom, ...flags, ...goals])
    if (!existsSync(libs)) renameSync(partial, libs)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
}

/** Runs a command, and rejects unless it exits with code 0. */
export async function run(command: string, args: readonly string[]): Promise<void> {
  const [code] = await once(spawn(command, args, { stdio: 'inherit' }), 'exit')
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} exited with code ${code}`)
}
