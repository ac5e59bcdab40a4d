// Reads a configuration file whose path is given on the command line.

import { ConfigError } from '@klamm/base/env'
import { readTextFile } from '@klamm/base/node'
import { printStatus } from './output.ts'

/**
 * Reads a file and passes its text to `parse`. Prefixes the message of a ConfigError with the path.
 */
export function parseConfigFile<T>(path: string, parse: (text: string) => T): T {
  const text = readTextFile(path)
  try {
    return parse(text)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ConfigError(`${path}: ${error.message}`, { cause: error })
  }
}

export function warn(warning: string): void {
  printStatus(`klamm: warning: ${warning}`)
}
