// Runs the default broker on the development directory, if that is allowed, and until the directory
// is deleted.

import { closeSync, existsSync, fstatSync, openSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { backgroundClock } from '@klamm/base/clock'
import { ConfigError, type Timer } from '@klamm/base/env'
import { misnamedVariables } from '@klamm/node/settings/broker-environment'
import { isOnContainersLayer } from './container.ts'
import { defaultLog, writeDevelopmentLog } from './default-log.ts'
import {
  createIgnored,
  developmentDoubt,
  findDevelopmentDirectory,
  isTest,
  productionSign,
  turborepoHint,
} from './development-directory.ts'
import { isInTestRunner, processDefaults } from './process-defaults.ts'
import type { ServiceBroker } from './service-broker.ts'
import { emptyDirectoryProblem } from './service-settings.ts'
import { startMember } from './start-broker.ts'

/** How often a process checks that the directory still exists, in ms. */
const checkEveryMs = 500

/** Rejects with ConfigError. */
export async function startInDevelopment(): Promise<ServiceBroker> {
  checkAllowed()
  const log = defaultLog(writeDevelopmentLog)
  const dataDirectory = findDevelopmentDirectory(process.cwd(), text => log.warn(text))
  const folder = existsSync(dataDirectory) ? dataDirectory : dirname(dataDirectory)
  if (!process.env.NODE_ENV && isOnContainersLayer(folder)) {
    throw inProduction(
      `a container's command has started this process, and ${dataDirectory} is on the container's own layer`,
    )
  }
  createIgnored(dataDirectory)
  const doubt = developmentDoubt(process.env)
  if (doubt !== undefined)
    log.warn(`jobs are stored in the development directory ${dataDirectory}: ${doubt}`)
  using stack = new DisposableStack()
  const defaults = processDefaults()
  defaults.developmentDirectory = dataDirectory
  stack.defer(() => {
    defaults.developmentDirectory = undefined
  })
  const isDeleted = deletionCheck(dataDirectory, stack)
  let broker: ServiceBroker | undefined
  const check = (): void => {
    if (broker !== undefined && isDeleted()) onDeleted(broker, dataDirectory)
  }
  broker = await startMember({ dataDirectory }, { isOnDemand: true, development: { check } })
  let timer: Timer | undefined
  const poll = (): void => {
    timer = backgroundClock.setTimer(checkEveryMs, poll)
    check()
  }
  poll()
  stack.defer(() => timer?.cancel())
  const owned = stack.move()
  void broker.stopped.then(() => owned.dispose())
  return broker
}

function storageAdvice(): string {
  return (
    'Set KLAMM_BROKER_DATA_DIRECTORY to a directory that outlasts deploys, or KLAMM_BROKER_JOIN ' +
    'and KLAMM_BROKER_PEERS_SECRET to use the instances that store them, or call startBroker ' +
    [`first${turborepoHint(process.env)}`, ...misnamedVariables(process.env)].join('; ')
  )
}

function inProduction(sign: string): ConfigError {
  return new ConfigError(
    `Klamm does not choose where to store jobs in production (${sign}). ${storageAdvice()}. For ` +
      'development, set NODE_ENV=development',
  )
}

function checkAllowed(): void {
  if (processDefaults().forbidsDevelopmentDirectory) {
    throw new ConfigError(
      `jobs cannot be stored: allowDevelopmentDirectory is false. ${storageAdvice()}`,
    )
  }
  const sign = productionSign(process.env)
  if (sign !== undefined) throw inProduction(sign)
  const problem = emptyDirectoryProblem(process.env)
  if (problem) throw new ConfigError(problem)
  if (isInTestRunner() || isTest(process.env)) {
    throw new ConfigError(
      'a test must not use the jobs of development: call useTestCluster of klamm/testing, and ' +
        'add jobs and start workers inside a test or hook',
    )
  }
}

/** Also true if the directory was emptied, or if another process has created it again. */
function deletionCheck(directory: string, stack: DisposableStack): () => boolean {
  // Windows does not delete a directory that is in use.
  if (process.platform === 'win32') return () => false
  // While it is open, no new directory gets its inode.
  const { ino } = fstatSync(stack.adopt(openSync(directory, 'r'), closeSync))
  let hadData = false
  return () => {
    const hasData = existsSync(join(directory, 'meta'))
    hadData ||= hasData
    return hadData !== hasData || statSync(directory, { throwIfNoEntry: false })?.ino !== ino
  }
}

function onDeleted(broker: ServiceBroker, directory: string): void {
  broker.onDirectoryLost(directory)
  if (!broker.isClosed) return
  const defaults = processDefaults()
  defaults.closing ??= broker.stopped.then(() => {
    defaults.closing = undefined
  })
}
