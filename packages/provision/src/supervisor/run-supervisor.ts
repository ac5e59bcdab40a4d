// The supervisor process, which manages one provisioned cluster. It holds the lock on the cluster's
// directory and handles requests from the CLI. It exits when the cluster is stopped or destroyed,
// on SIGTERM or SIGINT, or after a supervisor of another Klamm version has replaced it.

import { join } from 'node:path'
import { type Logger, StorageError } from '@klamm/base/env'
import { createLogger, lockDirectory, nodeClock } from '@klamm/base/node'
import type { BrokerProcesses } from '../handover/broker-processes.ts'
import {
  dependentFlag,
  type Handover,
  logName,
  receiveHandover,
} from '../handover/next-supervisor.ts'
import { installedVersion } from '../handover/version.ts'
import { ControlServer } from './control-server.ts'
import { LogRotation } from './log-rotation.ts'
import { Provisioner } from './provisioner.ts'

/** Interval between attempts to take the lock from the old supervisor, in ms. */
const pollMs = 20
const lockHandoverTimeoutMs = 10_000

export async function runSupervisor(directory: string): Promise<void> {
  const log = createLogger({ level: 'info' })
  // Compute the version at startup, because it includes a hash of the installed files, which an
  // upgrade may replace later.
  const version = installedVersion()
  const isSuccessor = process.connected
  const inherited = isSuccessor ? await receiveHandover(directory) : undefined
  if (isSuccessor && inherited === undefined) return
  const left = await supervise(directory, version, log, inherited)
  await left?.serve()
  inherited?.old.end()
}

/**
 * Supervises the cluster until it is stopped, or until a supervisor of another Klamm version takes
 * over. A takeover leaves the brokers running as child processes of this process, and the promise
 * then resolves with those processes. Otherwise the promise resolves with undefined.
 */
async function supervise(
  directory: string,
  version: string,
  log: Logger,
  inherited: Handover | undefined,
): Promise<BrokerProcesses | undefined> {
  await using stack = new AsyncDisposableStack()
  const lock = await acquireLock(directory, inherited === undefined ? 0 : lockHandoverTimeoutMs)
  // Another supervisor took the lock first.
  if (lock === undefined) return undefined
  stack.use(lock)
  stack.use(new LogRotation({ path: join(directory, logName), clock: nodeClock, log }))
  const site = { directory, version, clock: nodeClock, log }
  const provisioner = stack.use(await Provisioner.open(site, inherited))
  const path = join(directory, 'control')
  const server = stack.use(await ControlServer.open(path, provisioner, log))
  const stopped = Promise.withResolvers<undefined>()
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => stopped.resolve(undefined))
  }
  if (process.argv.includes(dependentFlag)) {
    process.stdin
      .on('end', () => stopped.resolve(undefined))
      .resume()
      .unref()
  }
  return await Promise.race([server.ended, stopped.promise])
}

async function acquireLock(directory: string, timeoutMs: number): Promise<Disposable | undefined> {
  const deadlineMs = nodeClock.monotonicMs() + timeoutMs
  for (;;) {
    try {
      return lockDirectory(directory)
    } catch (error) {
      if (!(error instanceof StorageError) || error.code !== 'inUse') throw error
      if (nodeClock.monotonicMs() >= deadlineMs) return undefined
    }
    await nodeClock.sleep(pollMs)
  }
}
