// Reads a configuration file that a command line names.

import { ConfigError } from '@klamm/base/env'
import { readTextFile } from '@klamm/base/node'
import { printStatus } from './output.ts'

/** Windows editors save "ANSI" as Windows-1252, so that is assumed where a file is not UTF-8. */
export function readConfigFile(path: string): string {
  return readTextFile(path, { fallback: 'windows-1252', onFallback: warn })
}

/** The result of `parse` for the text of a file. A ConfigError gets the path in front. */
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
