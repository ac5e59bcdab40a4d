// Runs the klamm command as a process of its own, for tests of its pipes and signals.

import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { buffer } from 'node:stream/consumers'
import { spawn } from '@klamm/base/fixture'
import { bundledCommand } from './package/bundled.ts'

export const klammMain = bundledCommand

export interface Started {
  readonly child: ChildProcessWithoutNullStreams
  /** Standard error so far. */
  readonly err: () => string
  /** The exit code, once standard error is complete. Standard output need not be read. */
  readonly code: Promise<number | null>
}

/** The process is killed at the end of the test. */
export function startProcess(file: string, args: readonly string[]): Started {
  const child = spawn(file, args)
  // Ignore write errors, because a command may stop reading before its input ends.
  child.stdin.on('error', () => {})
  let err = ''
  child.stderr.setEncoding('utf8').on('data', chunk => {
    err += chunk
  })
  // With a listener, Node does not discard unread output when the process exits.
  child.stdout.on('readable', () => {})
  const exit = new Promise<number | null>(resolve => child.on('exit', resolve))
  const complete = new Promise(resolve => child.stderr.on('end', resolve))
  return { child, err: () => err, code: complete.then(() => exit) }
}

export function startKlamm(args: readonly string[]): Started {
  return startProcess(process.execPath, [klammMain, ...args])
}

export async function finished({ child, err, code }: Started, input: string | Buffer = '') {
  // The command may have exited already, which closes its input.
  child.stdin.on('error', () => {}).end(input)
  return { out: await buffer(child.stdout), code: await code, err: err() }
}
