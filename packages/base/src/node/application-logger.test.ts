// In which order an application's logger gets its arguments.

import { pino } from 'pino'
import { expect, test } from 'vitest'
import { type ApplicationLogger, linesTo, takesMessageFirst } from './application-logger.ts'
import { createLogger } from './logger.ts'

function loggerWith(method: CallableFunction, members: object = {}): ApplicationLogger {
  return { debug: method, info: method, warn: method, error: method, ...members }
}

const child = () => {}
const any = (..._arguments: unknown[]) => {}

test.for<[string, ApplicationLogger, boolean | undefined]>([
  ['pino', pino({ level: 'silent' }), false],
  ['bunyan', loggerWith(any, { level() {}, child }), false],
  ['console', console, true],
  ['winston', loggerWith(any, { level: 'info', log: any, child, transports: [] }), true],
  ['named parameters', loggerWith((_message: string, _fields: object) => {}), undefined],
  ['unnamed parameters', loggerWith(any), undefined],
  [
    '(o, m) and a helper named log',
    loggerWith((o: object, m: string) => [o, m], { log: any }),
    undefined,
  ],
  ['unnamed parameters and child', loggerWith(any, { child }), undefined],
  ['messageFirst: true', loggerWith(any, { messageFirst: true }), true],
  ['messageFirst: false', loggerWith(any, { messageFirst: false, log: any }), false],
])('the order of a logger is inferred: %s', ([, logger, expected]) => {
  const orders = [true, false].map(usual => takesMessageFirst(Object.create(logger), usual))
  expect(orders).toEqual(expected === undefined ? [true, false] : [expected, expected])
})

test.each([true, false])('a logger that shows no order keeps that of its first use: %s', first => {
  const logger = loggerWith(any)
  expect([takesMessageFirst(logger, first), takesMessageFirst(logger, !first)]).toEqual([
    first,
    first,
  ])
})

test('log lines reach the methods of a logger in its order', () => {
  const calls: unknown[] = []
  class Recorder {
    readonly calls = calls
    readonly messageFirst = true
    debug() {}
    info() {}
    error() {}
    warn(message: string, fields?: object) {
      this.calls.push([message, fields])
    }
  }
  const fieldsFirst: ApplicationLogger = {
    debug() {},
    info() {},
    error() {},
    warn: (fields, message) => calls.push([message.trim(), fields]),
  }
  for (const logger of [new Recorder(), fieldsFirst]) {
    createLogger({ destination: linesTo(logger) }).warn('slow', { ms: 5 })
  }
  expect(calls).toEqual(Array(2).fill(['slow', { ms: 5 }]))
})
