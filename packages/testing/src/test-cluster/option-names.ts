// Refuses misspelled options, which would let a test pass or fail for the wrong reason.

import { ConfigError } from '@klamm/base/env'
import { mapOptionOf } from '@klamm/base/options'
import { unknownName } from '@klamm/node/config/config-names'

export function checkOptionNames(method: string, options: object, names: readonly string[]): void {
  if (typeof options !== 'object' || options === null) {
    throw new ConfigError(`${method}: the options must be an object, got ${options}`)
  }
  const unknown = Object.keys(options).find(name => !names.includes(name))
  const problem = unknown === undefined ? mapOptionOf(options) : unknownName(unknown, names)
  if (problem !== undefined) throw new ConfigError(`${method}: ${problem}`)
}
