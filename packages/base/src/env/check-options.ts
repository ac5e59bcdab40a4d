// Refuses an unknown option of a broker, a cluster or a testing tool.

import { type Call, type Listed, unknownOptionOf } from '../unknown-option.ts'
import { ConfigError } from './errors.ts'

/** Throws ConfigError. */
export function checkOptions<C extends Call, Options extends object>(
  call: C,
  options: Listed<C, Options> | undefined,
): void {
  if (typeof options === 'number') {
    throw new ConfigError(`the options of ${call} must be an object, got ${options}`)
  }
  const problem = unknownOptionOf(call, options)
  if (problem !== undefined) throw new ConfigError(problem)
}
