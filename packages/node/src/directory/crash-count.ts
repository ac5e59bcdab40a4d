// Counts the crashes of a broker that another program restarts, such as systemd or Kubernetes. The
// count outlives the process in a file of the data directory.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '@klamm/base/env'
import { replaceFile } from '@klamm/base/node'

/** Holds the count, followed by `running` until the broker has stopped in order. */
const fileName = '.restarts'

export interface CrashCount {
  /** The starts that have followed a crash, this one included. */
  readonly count: number
  stoppedInOrder(): void
}

/** Call while holding the directory's lock. Never throws: a count is no reason not to serve. */
export function countStart(directory: string, log: Logger): CrashCount {
  const path = join(directory, fileName)
  const write = (text: string): void => {
    try {
      replaceFile(path, text)
    } catch (error) {
      log.warn('the count of restarts cannot be stored', { error })
    }
  }
  const [, before = '0', running] = /^(\d{1,15})( running)?$/.exec(textOf(path)) ?? []
  const count = Number(before) + (running === undefined ? 0 : 1)
  write(`${count} running`)
  return { count, stoppedInOrder: () => write(`${count}`) }
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}
