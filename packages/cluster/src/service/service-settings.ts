// Checks of the options and variables that `startBroker` and the default broker share.

import { ConfigError } from '@klamm/base/env'
import type { Variables } from '@klamm/node/settings/broker-environment'

/** Throws ConfigError. */
export function checkHandleSignals(given: unknown): void {
  if (given !== undefined && typeof given !== 'boolean')
    throw new ConfigError(`handleSignals must be a boolean, got ${typeof given}`)
}

/** Usually the result of `$VOLUME` in a template, where that is not set. */
export function emptyDirectoryProblem(env: Variables): string | undefined {
  const names = ['DATA_DIRECTORY', 'DATA_DIRECTORY_FILE', 'DATA'].map(it => `KLAMM_BROKER_${it}`)
  const name = names.find(each => env[each] === '')
  return name && `${name} is empty: set it to a directory that outlasts deploys, or unset it`
}
