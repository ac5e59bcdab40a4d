// Checks the option `defaults` of a definition.

import {
  type DefaultSettings,
  type Defaults,
  defaultSettings,
  defaultsReleases,
} from '@klamm/base/defaults'
import { checkOneOf } from '../../option-checks.ts'

export type { DefaultSettings, Defaults }

/** Throws ERR_INVALID_ARGUMENT. */
export function defaultsOf(defaults: Defaults | undefined): DefaultSettings {
  checkOneOf('defaults', defaults, defaultsReleases)
  return defaultSettings(defaults)
}
