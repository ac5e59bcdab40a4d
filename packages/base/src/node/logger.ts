// The logger that brokers use outside the simulator: it writes one line of JSON per entry, using
// pino. The lines can be forwarded to an application's own logger, even if that logger is in
// another thread.

import { destination as fileDestination, type Logger as Pino, pino, stdSerializers } from 'pino'
import type { LogFields, Logger } from '../env/index.ts'

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'silent'

export interface LoggerOptions {
  /** The minimum level to log. Default: `info`. */
  readonly level?: LogLevel
  /** Fields added to every line, such as the broker id and cluster id. */
  readonly fields?: LogFields
  /** Default: standard output. */
  readonly destination?: LogDestination
}

export interface LogDestination {
  readonly write: (line: string) => void
}

/**
 * The methods of a pino logger that Klamm uses. Each method takes the fields first, and then the
 * message.
 */
export interface ApplicationLogger {
  readonly level?: unknown
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/**
 * The log destination when Klamm is a library, because standard output belongs to the application.
 */
export const standardError: LogDestination = {
  // Unlike `process.stderr`, the console ignores a closed pipe.
  write: line => console.error('%s', line.trimEnd()),
}

/** Where `createLogger` writes by default. Unlike `process.stdout`, it ignores a closed pipe. */
export function standardOutput(): LogDestination {
  return fileDestination(1)
}

/**
 * Returns a destination that forwards the lines written by `createLogger` to `logger`, which adds
 * its own timestamp and bindings.
 */
export function linesTo(logger: ApplicationLogger): LogDestination {
  return {
    write(line) {
      const { level, time: _time, message, ...fields } = JSON.parse(line)
      try {
        logger[level as Exclude<LogLevel, 'silent'>](fields, message)
      } catch {
        // A logger that throws must not take the broker down.
        standardError.write(line)
      }
    },
  }
}

export function createLogger(options: LoggerOptions = {}): Logger {
  const settings = {
    level: options.level ?? 'info',
    base: { ...options.fields },
    messageKey: 'message',
    serializers: { error: stdSerializers.err, cause: stdSerializers.err },
    formatters: { level: (label: string) => ({ level: label }) },
  }
  const { destination } = options
  return new PinoLogger(destination === undefined ? pino(settings) : pino(settings, destination))
}

class PinoLogger implements Logger {
  readonly #pino: Pino

  constructor(target: Pino) {
    this.#pino = target
  }

  debug(message: string, fields?: LogFields): void {
    this.#pino.debug(fields ?? {}, message)
  }

  info(message: string, fields?: LogFields): void {
    this.#pino.info(fields ?? {}, message)
  }

  warn(message: string, fields?: LogFields): void {
    this.#pino.warn(fields ?? {}, message)
  }

  error(message: string, fields?: LogFields): void {
    this.#pino.error(fields ?? {}, message)
  }

  child(fields: LogFields): Logger {
    return new PinoLogger(this.#pino.child(fields))
  }
}
