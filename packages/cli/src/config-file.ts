// Reads a configuration file whose path is given on the command line.

import { ConfigError } from '@klamm/base/env'
import { readTextFile } from '@klamm/base/node'
import { printStatus } from './output.ts'

/**
 * Reads a file as UTF-8. If it is not valid UTF-8, assumes Windows-1252, the encoding that Windows
 * editors call "ANSI".
 */
export function readConfigFile(path: string): string {
  return readTextFile(path, { fallback: 'windows-1252', onFallback: warn })
}

/**
 * Reads a file and passes its text to `parse`. Prefixes the message of a ConfigError with the path.
 */
export function parseConfigFile<T>(path: string, parse: (text: string) => T): T {
  const text = readConfigFile(path)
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
