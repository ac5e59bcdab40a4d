// Checks before a run that its output files can be written, and that they replace no other file of
// the run.

import { accessSync, constants, fstatSync, type Stats, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { InvalidArgumentError } from 'commander'

type FileFlags = Readonly<
  Partial<Record<'payload-file' | 'baseline' | 'save' | 'chart', string | undefined>>
>

const standardOutput = 1

/** Throws InvalidArgumentError. */
export function checkOutputFiles(flags: FileFlags): void {
  const names = new Map<string, string>()
  for (const flag of ['payload-file', 'baseline', 'save', 'chart'] as const) {
    const path = flags[flag]
    if (path === undefined) continue
    if (flag === 'save' || flag === 'chart') checkWritable(`--${flag}`, path)
    const stats = statSync(path, { throwIfNoEntry: false })
    if (stats?.isFile() === false) continue
    const identity = stats === undefined ? resolve(path) : identityOf(stats)
    const other = names.get(identity)
    if (other !== undefined)
      throw new InvalidArgumentError(`--${flag} must not be the file of --${other}, got '${path}'`)
    names.set(identity, flag)
  }
  if (flags.baseline === undefined) return
  if (names.get(identityOf(fstatSync(standardOutput))) === 'baseline')
    throw new InvalidArgumentError('the output must not be redirected to the file of --baseline')
}

/** The same for all links to a file. */
function identityOf({ dev, ino }: Stats): string {
  return `${dev}:${ino}`
}

function checkWritable(flag: string, path: string): void {
  try {
    const existing = statSync(path, { throwIfNoEntry: false })
    if (path === '' || existing?.isDirectory()) throw new Error('the path must name a file')
    accessSync(existing === undefined ? dirname(path) : path, constants.W_OK)
  } catch (error) {
    throw new InvalidArgumentError(`${flag}: cannot write '${path}': ${(error as Error).message}`)
  }
}
