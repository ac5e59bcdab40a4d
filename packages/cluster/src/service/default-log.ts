// The log of a broker without a logger of its own, and of warnings from before it has started.

import { type Logger, silentLogger } from '@klamm/base/env'
import { createLogger } from '@klamm/base/node'
import { logWriter } from '@klamm/node/config/application-logger'
import { plainEntry } from './plain-log.ts'
import { processDefaults } from './process-defaults.ts'

/** A definition may start the broker before `defaultBroker` gets its logger. */
export function writeDefaultLog(line: string): void {
  logWriter(processDefaults().declared?.logger)(line)
}

/** Writes text for a terminal, unless the application has set a logger or a log level. */
export function writeDevelopmentLog(line: string): void {
  const isConfigured = processDefaults().declared?.logger ?? process.env.KLAMM_BROKER_LOG_LEVEL
  writeDefaultLog(isConfigured ? line : plainEntry(line))
}

export function defaultLog(write: (line: string) => void = writeDefaultLog): Logger {
  const { KLAMM_BROKER_LOG_LEVEL: level } = process.env
  if (level === 'silent') return silentLogger
  const destination = { write }
  return createLogger({ destination, level: level === 'error' ? level : 'warn' })
}
