// Damages what a broker has stored, as a failing disk does.

import { seededRandom } from '@klamm/base'
import { ConfigError, type StorageEngine } from '@klamm/base/env'
import { checkBrokerId, checkedOptions, checkInteger, reject } from './checks.ts'

export const corruptionTargets = [
  'log',
  'metadata',
  'identity',
  'jobs',
  'schedule',
  'index',
] as const
export const corruptionKinds = ['overwrite', 'flipBit', 'truncate', 'delete'] as const

/** What `Faults.corruptDisk` damages. */
export interface DiskCorruption {
  /** The broker whose data is damaged. */
  readonly brokerId: number
  /**
   * The records and jobs (`log`, the default), the Raft log (`metadata`), the directory's ids
   * (`identity`), or what the broker derives from the log: `jobs`, `schedule` or the batch `index`.
   */
  readonly target?: 'log' | 'metadata' | 'identity' | 'jobs' | 'schedule' | 'index' | undefined
  /** Fills a block with noise (the default), flips a bit, truncates the file, or deletes it. */
  readonly how?: 'overwrite' | 'flipBit' | 'truncate' | 'delete' | undefined
  /** Selects the place. Default: 0. */
  readonly seed?: number | undefined
}

/** Gives access to the data of a broker while it does not run. */
export interface BrokerDisks {
  /** Stops the broker gracefully if it runs, and then starts it again after `use`. */
  whileStopped<T>(brokerId: number, use: (data: string | StorageEngine) => Promise<T>): Promise<T>
}

const whenStored = {
  log: 'produce a record or add a job first',
  metadata: 'wait until the cluster is ready',
  identity: 'wait until the cluster is ready',
  jobs: "a broker stores a queue's table about 2 s after a job was added",
  schedule: "a broker stores a schedule topic's index about 2 s after a record was produced",
  index: 'a broker has a batch index only after some thousand batches',
}

/** Resolves with the name of the damaged file. Throws ConfigError. */
export async function corruptDisk(
  disks: BrokerDisks,
  brokerIds: readonly number[],
  given: DiskCorruption,
): Promise<string> {
  checkedOptions('faults.corruptDisk()', given, ['brokerId', 'target', 'how', 'seed'])
  const { brokerId, target = 'log', how = 'overwrite', seed = 0 } = given
  checkBrokerId('brokerId', brokerId, brokerIds)
  checkChoice('target', target, corruptionTargets)
  checkChoice('how', how, corruptionKinds)
  checkInteger('seed', seed, 0)
  const { corruptFile, corruptValues } = await import('@klamm/broker')
  const corruption = { target, how, random: seededRandom(seed) }
  const file = await disks.whileStopped(brokerId, async data =>
    typeof data === 'string' ? corruptFile(data, corruption) : corruptValues(data, corruption),
  )
  if (file !== undefined) return file
  throw new ConfigError(
    `cannot corrupt the ${target} of broker ${brokerId}, which has stored none: ${whenStored[target]}`,
  )
}

function checkChoice(name: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value)) reject(name, `one of ${choices.join(', ')}`, value)
}
