// Changes to files and directories as data, so that a disk thread can perform them.

import {
  closeSync,
  lstatSync,
  openSync,
  readdirSync,
  rmdirSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { renameFile, syncFile } from '@klamm/base/durable-files'
import { replaceFile } from '@klamm/base/replace-file'
import { writeAt } from '../disk/disk-files.ts'

export type FileStep =
  /** Flushes a file, or the entries of a directory. */
  | readonly ['sync', path: string]
  /** Creates a file, by default an empty one, without flushing it. */
  | readonly ['create', path: string, text?: string]
  /** Creates a file of zeros, without flushing it. */
  | readonly ['fill', path: string, bytes: number]
  /** Writes a file atomically and durably. */
  | readonly ['replace', path: string, text: string]
  | readonly ['rename', from: string, to: string]
  /** Deletes a file or a directory with its contents, if it exists. */
  | readonly ['remove', path: string]

/** Performs the steps in order. Throws the error of the first that fails. */
export function changeFiles(steps: readonly FileStep[]): void {
  for (const step of steps) {
    if (step[0] === 'sync') syncFile(step[1])
    else if (step[0] === 'create') writeFileSync(step[1], step[2] ?? '')
    else if (step[0] === 'fill') fill(step[1], step[2])
    else if (step[0] === 'replace') replaceFile(step[1], step[2], 0o666)
    else if (step[0] === 'rename') renameFile(step[1], step[2])
    else remove(step[1])
  }
}

function fill(path: string, bytes: number): void {
  // After one large write Linux may cache the file in large units, and write back a whole unit when
  // a few bytes of it have changed.
  const page = new Uint8Array(4_096)
  const descriptor = openSync(path, 'wx')
  try {
    for (let at = 0; at < bytes; at += page.length) writeAt(descriptor, at, page, false)
  } finally {
    closeSync(descriptor)
  }
}

/** Unlike `rmSync`, this makes the same system calls in every version of Node. */
function remove(path: string): void {
  const found = lstatSync(path, { throwIfNoEntry: false })
  if (found?.isDirectory() === true) {
    for (const name of readdirSync(path)) remove(join(path, name))
    rmdirSync(path)
  } else if (found !== undefined) unlinkSync(path)
}
