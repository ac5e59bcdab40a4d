// Starts the processes and makes the temporary directories of all tests, and removes both, also
// after a failure. A process ends with the test that started it, or with the file if no single test
// did. A directory lasts until its file ends (scripts/test-clean-up.ts). In a program of
// `npm run suite`, both last until it exits.

import * as childProcess from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

type Child = childProcess.ChildProcess

/** The running children, and whether each leads a process group. An exit removes the entry. */
const children = new Map<Child, boolean>()
const directories = new Set<string>()

process.on('exit', () => {
  for (const child of children.keys()) kill(child)
  removeDirectories()
})

export const spawn = tracking(childProcess.spawn)
export const fork = tracking(childProcess.fork)
export const execFile = tracking(childProcess.execFile)
/** Resolves with the output of a command, and rejects if it fails. */
export const execute = tracking(promisify(childProcess.execFile))

export function temporaryDirectory(parent = tmpdir()): string {
  const path = keptDirectory('test', parent)
  directories.add(path)
  return path
}

/** For `using`, where a directory must go sooner: it is large, or its disk is unmounted. */
export function scopedDirectory(parent = tmpdir()): Disposable & { readonly path: string } {
  const path = temporaryDirectory(parent)
  return { path, [Symbol.dispose]: () => removeDirectory(path) }
}

/** A directory that stays until it is removed: a cache, or the evidence of a failed run. */
export function keptDirectory(name: string, parent = tmpdir()): string {
  return mkdtempSync(join(parent, `klamm-${name}-`))
}

export function removeDirectory(path: string): void {
  directories.delete(path)
  // The children of a killed process may still write to it for a moment.
  rmSync(path, { recursive: true, force: true, maxRetries: 10 })
}

/** Returns a function that ends the processes which were started since this call. */
export function processScope(): () => Promise<void> {
  const earlier = new Set(children.keys())
  return () => end([...children.keys()].filter(child => !earlier.has(child)))
}

/** Ends all processes, and then removes all temporary directories. */
export async function cleanUp(): Promise<void> {
  await end([...children.keys()])
  removeDirectories()
}

function tracking<Start extends (...args: never[]) => Child | { child: Child }>(
  start: Start,
): Start {
  return ((...args: never[]) => {
    const started = start(...args)
    const child = 'child' in started ? started.child : started
    // A program that could not be started has no pid, and does not exit.
    if (child.pid === undefined) return started
    children.set(
      child,
      args.some(arg => Object(arg).detached === true),
    )
    child.once('exit', () => children.delete(child))
    return started
  }) as Start
}

async function end(running: readonly Child[]): Promise<void> {
  const exits = running.map(child => new Promise(resolve => child.once('exit', resolve)))
  for (const child of running) kill(child)
  await Promise.all(exits)
}

/** Until the child's exit is reported, no other process can have its pid. */
function kill(child: Child): void {
  if (children.get(child) === true) killGroup(child)
  else child.kill('SIGKILL')
}

/** Kills a child that was started with `detached`, and the processes that it has started. */
export function killGroup({ pid }: Child): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL')
  } catch (error) {
    // The group is empty; macOS reports EPERM if it has only zombies.
    if (!['ESRCH', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}

function removeDirectories(): void {
  for (const path of directories) removeDirectory(path)
}
