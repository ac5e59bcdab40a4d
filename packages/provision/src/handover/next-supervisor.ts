// Both sides of the handover to a supervisor of another version: how the old supervisor spawns the
// new one, and how the new one starts up.

import { type StdioOptions, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { ConfigError, messageOf } from '@klamm/base/env'
import { launchOptions } from '@klamm/base/node'
import { checkSpec } from '@klamm/cluster/internal/spec'
import { startSpec } from '../plan/settings.ts'
import { checkStored } from '../spec.ts'
import { readStateFile } from '../state-file.ts'
import type { FromNew, FromOld, HandoverState } from './handover-protocol.ts'
import { ProcessChannel } from './process-channel.ts'

/** The Node executable and entry script of a supervisor. */
export interface SupervisorProgram {
  readonly node: string
  readonly main: string
}

export const logName = 'supervisor.log'

/** The argument that makes a supervisor stop when its standard input closes. */
export const dependentFlag = '--dependent'

/**
 * Spawns a detached supervisor process whose output goes to the log file. With the role
 * `successor`, the process gets an IPC channel for the handover. With the role `dependent`, it
 * stops when this process exits.
 */
export function spawnSupervisor(
  { node, main }: SupervisorProgram,
  directory: string,
  role: 'independent' | 'dependent' | 'successor',
) {
  const log = openSync(join(directory, logName), 'a', 0o600)
  try {
    const isDependent = role === 'dependent'
    const line = role === 'successor' ? 'ipc' : 'ignore'
    const stdio: StdioOptions = [isDependent ? 'pipe' : 'ignore', log, log, line]
    const { execArgv = [], env } = launchOptions('process')
    const options = { detached: true, stdio, env, serialization: 'advanced' } as const
    const args = [...execArgv, main, directory, ...(isDependent ? [dependentFlag] : [])]
    const child = spawn(node, args, options)
    child.unref()
    return child
  } finally {
    closeSync(log)
  }
}

/**
 * Spawns the new supervisor and resolves when it is ready to take over. If it cannot take over,
 * throws ConfigError and leaves the cluster unchanged.
 */
export async function startSuccessor(
  program: SupervisorProgram,
  directory: string,
): Promise<ProcessChannel<FromOld, FromNew>> {
  const line = new ProcessChannel<FromOld, FromNew>(
    spawnSupervisor(program, directory, 'successor'),
  )
  const first = await line.next()
  if (first?.kind === 'ready' && first.error === undefined) return line
  const why = (first?.kind === 'ready' && first.error) || `see ${join(directory, logName)}`
  throw new ConfigError(
    `this version of Klamm cannot take over the running cluster; nothing was changed: ${why}`,
  )
}

/** The channel to the old supervisor, and the state that it handed over. */
export interface Handover {
  readonly old: ProcessChannel<FromNew, FromOld>
  readonly heritage: HandoverState
}

/**
 * Runs in the new supervisor, and waits for the old one to hand over the cluster. Resolves with
 * undefined if no handover takes place.
 */
export async function receiveHandover(directory: string): Promise<Handover | undefined> {
  const old = new ProcessChannel<FromNew, FromOld>(process)
  try {
    const { spec } = await readStateFile(directory)
    if (spec !== undefined) checkSpec(startSpec(checkStored(spec), directory))
    old.send({ kind: 'ready' })
  } catch (error) {
    old.send({ kind: 'ready', error: messageOf(error) })
  }
  const given = await old.next()
  return given?.kind === 'heritage' ? { old, heritage: given.heritage } : undefined
}
