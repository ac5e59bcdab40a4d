// The default `ClientEnv`: Node's sockets, TLS and real clock. No other file of the client imports
// them.

import { type Logger, type Network, silentLogger } from '@klamm/base/env'
import {
  applicationClock,
  createLogger,
  fromFakeDate,
  type LogLevel,
  linesTo,
  nodeClock,
  type OpenSocket,
  SocketNetwork,
  standardError,
  systemRandom,
  systemSecrets,
  type TrackedTask,
  takesMessageFirst,
  thisProcess,
  trackedTask,
  weakReference,
} from '@klamm/base/node'
import type { ClientEnv } from './env.ts'
import type { KafkaOptions } from './options.ts'

export { applicationClock, fromFakeDate, nodeClock, systemRandom, type TrackedTask, trackedTask }

/** Returns a `ClientEnv` with Node's implementations, except where `options.env` overrides them. */
export function environmentOf(options: KafkaOptions, connectionTimeoutMs: number): ClientEnv {
  const { env = {} } = options
  return {
    clock: env.clock ?? nodeClock,
    random: env.random ?? systemRandom(),
    secrets: env.secrets ?? systemSecrets(),
    network: env.network ?? sockets(options, connectionTimeoutMs),
    log: loggerOf(options),
    // A run with its own randomness is meant to be repeatable.
    weakReference: env.random === undefined ? weakReference : undefined,
    process: env.process ?? (env.random === undefined ? thisProcess() : undefined),
    localBrokerId: env.localBrokerId,
    brokerOwnerId: env.brokerOwnerId,
    isBrokerCutOff: env.isBrokerCutOff,
    probe: env.probe,
    startProblem: env.startProblem,
  }
}

/** Shared, because every queue and worker has an environment of its own. */
const loggersByLevel: Partial<Record<LogLevel, Logger>> = {}

export function loggerOf({ env, logger: given = 'warn' }: KafkaOptions): Logger {
  if (env?.log) return env.log
  if (given === 'silent') return silentLogger
  if (typeof given === 'string') {
    loggersByLevel[given] ??= createLogger({ level: given, destination: standardError })
    return loggersByLevel[given]
  }
  // The client does not call `child`.
  if (takesMessageFirst(given, true)) return given as Logger
  return createLogger({ level: 'debug', destination: linesTo(given) })
}

function sockets({ ssl = false }: KafkaOptions, connectTimeoutMs: number): Network {
  if (ssl === false) return new SocketNetwork({ connectTimeoutMs })
  return new SocketNetwork({ connectTimeoutMs, tlsConnect: ssl === true ? {} : ssl })
}

/** A network whose sockets come from a custom socket factory. */
export function networkFromSocketFactory(
  openSocket: OpenSocket,
  connectTimeoutMs: number,
): Network {
  return new SocketNetwork({ connectTimeoutMs, openSocket })
}
