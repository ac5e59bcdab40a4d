// Calls the logger that an application passes as `logger`. Loggers take their two arguments in
// either order. The well-known ones are recognized by their members; others set `messageFirst`.

import { type LogDestination, type LogLevel, standardError } from './logger.ts'

/** A logger like pino, whose methods take the fields first and then the message. */
export interface FieldsFirstLogger {
  readonly level?: unknown
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/**
 * Any other logger, such as winston or `console`. The methods have no signature, because a second
 * one would stop TypeScript from inferring the parameter types of an inline `FieldsFirstLogger`.
 */
interface OtherLogger extends Readonly<Record<Exclude<LogLevel, 'silent'>, CallableFunction>> {
  readonly level?: unknown
  /** True for `info(message, fields)`, false for `info(fields, message)`. Default: inferred. */
  readonly messageFirst?: unknown
  readonly child?: unknown
}

/** pino, winston, `console`, or any object with the methods `debug`, `info`, `warn` and `error`. */
export type ApplicationLogger = FieldsFirstLogger | OtherLogger

/** The order of each logger that does not show its own, as the first entry point chose it. */
const chosen = new WeakMap<object, boolean>()

/**
 * Whether the logger's methods take the message first. A logger that does not show it gets `usual`,
 * the order in the type of this entry point's option, and then the same order from all others.
 */
export function takesMessageFirst(logger: ApplicationLogger, usual: boolean): boolean {
  const key = Object(logger)
  const order = shownOrder(logger) ?? chosen.get(key) ?? usual
  chosen.set(key, order)
  return order
}

function shownOrder(logger: ApplicationLogger): boolean | undefined {
  const members = Object(logger) as Record<string, unknown>
  const { messageFirst, bindings, level, log } = members
  if (typeof messageFirst === 'boolean') return messageFirst
  // pino and bunyan. A `level` that is not a function proves nothing: winston has one too.
  if (typeof bindings === 'function' || typeof level === 'function') return false
  // `console`, winston and log4js.
  const isKnown = ['table', 'transports', 'category'].some(name => name in members)
  return typeof log === 'function' && isKnown ? true : undefined
}

/**
 * Returns a destination that forwards the lines written by `createLogger` to `logger`, which adds
 * its own timestamp and bindings.
 */
export function linesTo(logger: ApplicationLogger): LogDestination {
  const isMessageFirst = takesMessageFirst(logger, false)
  return {
    write(line) {
      const { level, time: _time, message, ...fields } = JSON.parse(line)
      const method = logger[level as Exclude<LogLevel, 'silent'>]
      try {
        Reflect.apply(method, logger, isMessageFirst ? [message, fields] : [fields, message])
      } catch {
        // A logger that throws must not take the broker down.
        standardError.write(line)
      }
    },
  }
}
