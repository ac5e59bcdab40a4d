// Reads a configuration file that a command line names.

import { readTextFile } from '@klamm/base/node'
import { say } from './output.ts'

/** Windows editors save "ANSI" as Windows-1252, so that is assumed where a file is not UTF-8. */
export function readConfigFile(path: string): string {
  return readTextFile(path, { fallback: 'windows-1252', onFallback: warn })
}

export function warn(warning: string): void {
  say(`klamm: warning: ${warning}`)
}
