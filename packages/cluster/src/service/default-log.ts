// The log for warnings about the default broker, from before it has its own.

import { type Logger, silentLogger } from '@klamm/base/env'
import { createLogger, standardError } from '@klamm/base/node'

export function defaultLog(): Logger {
  const { KLAMM_BROKER_LOG_LEVEL: level } = process.env
  if (level === 'silent') return silentLogger
  return createLogger({ destination: standardError, level: level === 'error' ? level : 'warn' })
}
