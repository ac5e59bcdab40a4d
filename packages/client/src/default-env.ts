// The default `ClientEnv`: Node's sockets, TLS and real clock. No other file of the client imports
// them.

import { type Network, silentLogger } from '@klamm/base/env'
import {
  createLogger,
  type LogLevel,
  nodeClock,
  type OpenSocket,
  SocketNetwork,
  systemRandom,
  systemSecrets,
  type TrackedTask,
  trackedTask,
} from '@klamm/base/node'
import type { ClientEnv } from './env.ts'
import type { KafkaOptions } from './options.ts'

export { nodeClock, systemRandom, type TrackedTask, trackedTask }

/** Node's implementations, except where `options.env` overrides them. */
export function environmentOf(options: KafkaOptions, connectionTimeoutMs: number): ClientEnv {
  const { env = {}, logger = 'silent' } = options
  return {
    clock: env.clock ?? nodeClock,
    random: env.random ?? systemRandom(),
    secrets: env.secrets ?? systemSecrets(),
    network: env.network ?? sockets(options, connectionTimeoutMs),
    log: env.log ?? (typeof logger === 'string' ? loggerAt(logger) : logger),
  }
}

function loggerAt(level: LogLevel) {
  return level === 'silent' ? silentLogger : createLogger({ level })
}

function sockets({ ssl = false }: KafkaOptions, connectTimeoutMs: number): Network {
  if (ssl === false) return new SocketNetwork({ connectTimeoutMs })
  return new SocketNetwork({ connectTimeoutMs, tlsConnect: ssl === true ? {} : ssl })
}

/** A network whose sockets come from a custom socket factory. */
export function socketsBy(openSocket: OpenSocket, connectTimeoutMs: number): Network {
  return new SocketNetwork({ connectTimeoutMs, openSocket })
}
