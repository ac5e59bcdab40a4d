// Reads the file of --payload-file.

import { ConfigError } from '@klamm/base/env'
import { readUserFile } from '@klamm/base/node'
import { InvalidArgumentError } from 'commander'
import { maxJobBytes, maxRecordBytes, type Workload } from './settings.ts'

/** Throws InvalidArgumentError. */
export function readPayload(path: string, workload: Workload): Uint8Array {
  try {
    const payload = readUserFile(path, workload === 'queue' ? maxJobBytes : maxRecordBytes)
    if (payload.length === 0) throw new ConfigError(`${path} is empty`)
    return payload
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new InvalidArgumentError(`--payload-file: ${error.message}`)
  }
}
