// Directories in which the package tests run the programs of app/, as users would.

import { cpSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { execFile, temporaryDirectory } from '@klamm/base/fixture'
import { onTestFinished } from 'vitest'
import { installedApplication, tool } from './installed.ts'

export const programs = join(import.meta.dirname, 'app')

/**
 * Creates a directory for this test that contains the programs, and in which `klamm` resolves to
 * the installed tarball.
 */
export async function applicationDirectory(): Promise<string> {
  const directory = temporaryDirectory(await installedApplication())
  cpSync(programs, directory, { recursive: true })
  return directory
}

/** The tests can install other Node versions from the registry only on Linux. */
export const hasOtherNodes = process.platform === 'linux'

/** The path of a Node binary. */
export async function nodeOf(version: string): Promise<string> {
  if (version === process.versions.node || !hasOtherNodes) return process.execPath
  return join(await tool(`node-linux-${process.arch}`, version), 'bin', 'node')
}

export const oldestNode = '26.0.0'

export interface Outcome {
  readonly status: number | string
  readonly stdout: string
  readonly stderr: string
}

/**
 * Runs a command without the environment variables that npm and vitest have set for this process.
 */
export function run(cwd: string, command: string, ...args: readonly string[]): Promise<Outcome> {
  const isOurs = /^(?:VITEST|NODE_(?:PATH|ENV|OPTIONS)$|npm_(?:package|lifecycle)_)/
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOurs.test(name)))
  env.PATH = `${dirname(process.execPath)}${delimiter}${env.PATH}`
  const ended = new AbortController()
  // SIGTERM lets the command end its own children.
  onTestFinished(() => ended.abort())
  return new Promise(resolve => {
    execFile(command, args, { cwd, env, signal: ended.signal }, (error, stdout, stderr) => {
      resolve({
        status: error === null ? 0 : (error.code ?? `${error.signal}`),
        stdout: stripVTControlCharacters(stdout),
        stderr: stripVTControlCharacters(stderr),
      })
    })
  })
}
