// What a service has declared about starting and stopping, in options and in its environment.

import {
  type DefaultSettings,
  type Defaults,
  defaultSettings,
  defaultsReleases,
} from '@klamm/base/defaults'
import { ConfigError } from '@klamm/base/env'
import type { Variables } from '@klamm/node/settings/broker-environment'

export interface Declared {
  readonly defaults?: Defaults | undefined
  readonly handleSignals?: boolean | undefined
}

export interface ServiceSettings extends DefaultSettings {
  /** Whether a signal shuts the process down without a call of `closeOnSignal`. */
  readonly handlesSignals: boolean
}

/** Throws ConfigError. */
export function serviceSettings(
  { defaults, handleSignals }: Declared,
  env: Variables,
  isOnDemand = false,
): ServiceSettings {
  const given: unknown = defaults ?? (env.KLAMM_BROKER_DEFAULTS || undefined)
  const release = defaultsReleases.find(each => each === given)
  if (release !== given) {
    const name = defaults === undefined ? 'KLAMM_BROKER_DEFAULTS' : 'defaults'
    const known = defaultsReleases.map(each => `'${each}'`).join(' or ')
    throw new ConfigError(`${name} must be the string ${known}, got ${JSON.stringify(given)}`)
  }
  if (handleSignals !== undefined && typeof handleSignals !== 'boolean')
    throw new ConfigError(`handleSignals must be a boolean, got ${typeof handleSignals}`)
  const settings = defaultSettings(release)
  return { ...settings, handlesSignals: handleSignals ?? (isOnDemand || settings.handleSignals) }
}

/** Usually the result of `$VOLUME` in a template, where that is not set. */
export function emptyDirectoryProblem(env: Variables): string | undefined {
  const names = ['DATA_DIRECTORY', 'DATA_DIRECTORY_FILE', 'DATA'].map(it => `KLAMM_BROKER_${it}`)
  const name = names.find(each => env[each] === '')
  return name && `${name} is empty: set it to a directory that outlasts deploys, or unset it`
}
