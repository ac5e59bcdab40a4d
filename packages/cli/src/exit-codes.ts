// The exit codes of the CLI.

import type { KafkaErrorCode } from '@klamm/client'

export const exitCodes = {
  /** Success. */
  done: 0,
  /** The command failed; standard error has the reason. */
  failed: 1,
  /** The command line is invalid. */
  usage: 2,
  /** The topic, group, broker or other named object does not exist. */
  notFound: 3,
  /** The cluster is unhealthy, or data is corrupt or lost. */
  unhealthy: 10,
  /** A benchmark is slower than its baseline, or no rate keeps its p99. */
  tooSlow: 11,
  /** A search for bugs has no conclusion, or a benchmark could not complete what it checks. */
  inconclusive: 12,
} as const

/** 128 + SIGINT, as shells report it. */
export const sigintExitCode = 130

/** Errors that mean that the named object does not exist. */
const missing: ReadonlySet<KafkaErrorCode> = new Set([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'GROUP_ID_NOT_FOUND',
  'TRANSACTIONAL_ID_NOT_FOUND',
  'BROKER_ID_NOT_REGISTERED',
])

/** The exit code for a command that failed with this error. */
export function exitOf(error: KafkaErrorCode): 'notFound' | 'failed' {
  return missing.has(error) ? 'notFound' : 'failed'
}

/**
 * Thrown to exit with a given code and no further message, after the command has printed the reason
 * itself.
 */
export class Exit extends Error {
  override readonly name = 'Exit'
  readonly code: number

  constructor(code: keyof typeof exitCodes | number) {
    super(`${code}`)
    this.code = typeof code === 'number' ? code : exitCodes[code]
  }
}
