// Runs the commands of the suite.

import assert from 'node:assert/strict'
import { type SpawnSyncOptions, spawnSync } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { scopedDirectory } from '@klamm/base/fixture'

/** Only ends what hangs. */
const timeoutMs = 600_000

/** The flags with which `unshare` works for any user. */
export const asRoot = process.getuid?.() === 0 ? [] : ['--map-root-user']

export interface Outcome {
  /** The exit code, or the reason why there is none. */
  readonly status: number | string
  /** Standard output and standard error. */
  readonly output: string
}

export function attempt(
  [file = '', ...args]: readonly string[],
  options: SpawnSyncOptions = {},
): Outcome {
  // Not a pipe: Node cannot write to one under Wine, and a process that is left would keep it open.
  using directory = scopedDirectory()
  const path = join(directory.path, 'output')
  const descriptor = openSync(path, 'a')
  const { status, signal, error } = spawnSync(file, args, {
    stdio: ['ignore', descriptor, descriptor],
    timeout: timeoutMs,
    killSignal: 'SIGKILL',
    ...options,
  })
  closeSync(descriptor)
  return { status: error?.message ?? signal ?? status ?? 1, output: readFileSync(path, 'utf8') }
}

/** Returns the output, or throws if the command fails. */
export function run(command: readonly string[], options: SpawnSyncOptions = {}): string {
  const { status, output } = attempt(command, options)
  assert.ok(status === 0, `${command.join(' ')} ended with ${status}:\n${output}`)
  return output
}

/**
 * The start of a command that runs as process 1 of a container with the files of `root`. `binds`
 * maps paths in there to paths outside. Its mounts are private, and end with it.
 */
export function inContainer(root: string, binds: Readonly<Record<string, string>> = {}): string[] {
  const mount = `root=$1; shift
    while [ "$1" != -- ]; do
      [ -e "$root$1" ] || mkdir -p "$root$1"
      mount --rbind "$2" "$root$1"; shift 2
    done
    mkdir -p "$root/proc"; mount -t proc proc "$root/proc"
    shift; exec unshare --root="$root" "$@"`
  const pairs = Object.entries({ '/dev': '/dev', ...binds }).flat()
  return ['unshare', ...asRoot, '--mount', '--pid', '--kill-child', 'sh', '-ec', mount, 'sh', root]
    .concat(pairs)
    .concat('--')
}

/** Docker's default `PATH`. */
export const containerPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
