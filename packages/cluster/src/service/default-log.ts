// The log of a broker without a logger of its own, and of warnings from before it has started.

import { type Logger, silentLogger } from '@klamm/base/env'
import { createLogger } from '@klamm/base/node'
import { logWriter } from '@klamm/node/config/application-logger'
import { processDefaults } from './process-defaults.ts'

/** A definition may start the broker before `defaultBroker` gets its logger. */
export function writeDefaultLog(line: string): void {
  logWriter(processDefaults().declared?.logger)(line)
}

export function defaultLog(): Logger {
  const { KLAMM_BROKER_LOG_LEVEL: level } = process.env
  if (level === 'silent') return silentLogger
  const destination = { write: writeDefaultLog }
  return createLogger({ destination, level: level === 'error' ? level : 'warn' })
}
