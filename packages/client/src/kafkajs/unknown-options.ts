// KafkaJS ignores an option that is misspelled or given to the wrong call. This API refuses it.

import { type Call, type Listed, unknownOptionOf } from '@klamm/base/options'
import { KafkaJSNonRetriableError } from './errors.ts'

export function checkOptions<C extends Call, Options extends object>(
  call: C,
  options: Listed<C, Options> | undefined,
): void {
  const problem = unknownOptionOf(call, options)
  if (problem !== undefined) throw new KafkaJSNonRetriableError(problem)
}

/** `checkOptions` for a method that returns a promise, but is not `async`. */
export function refusal(call: Call, options: unknown): Promise<never> | undefined {
  const problem = unknownOptionOf(call, options)
  return problem === undefined ? undefined : Promise.reject(new KafkaJSNonRetriableError(problem))
}

/** KafkaJS takes any value for a boolean option, whereas the admin underneath takes booleans. */
export function flagOf(value: unknown): boolean | undefined {
  return value === undefined ? undefined : Boolean(value)
}
