// The tasks of a disk thread, and how it runs them. Every module that this one imports is loaded in
// each such thread.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { TaskReply } from '@klamm/base/node'
import type { MailboxTask } from '@klamm/base/task-mailbox'
import { writeAt } from '../disk/disk-files.ts'
import { applyCommits } from './encoded-commit.ts'
import { changeFiles, type FileStep } from './file-steps.ts'
import { close, type Database, type DatabaseSettings, flush, open } from './lmdb-database.ts'
import { ReadableFile } from './readable-file.ts'
import { checkFreeList, checkTree } from './tree-check.ts'

/** An LMDB environment that the event loop has open. */
export interface SharedFile extends DatabaseSettings {
  readonly inode: number
}

export type DiskTask =
  | { readonly kind: 'write'; readonly file: SharedFile; readonly commits: readonly Uint8Array[] }
  | { readonly kind: 'flush'; readonly file: SharedFile }
  /** `abandoned` is shared memory, in which a 1 ends the check. */
  | { readonly kind: 'check'; readonly path: string; readonly abandoned: Int32Array }
  | { readonly kind: 'close'; readonly path: string }
  | { readonly kind: 'files'; readonly steps: readonly FileStep[] }

export function sharedFile(settings: DatabaseSettings): SharedFile {
  return { ...settings, inode: inodeOf(settings.path) }
}

function inodeOf(path: string): number {
  return statSync(join(path, 'data.mdb')).ino
}

/** The environments that this thread has open, by path. */
const databases = new Map<string, Database>()

export function runTask(task: DiskTask): TaskReply {
  try {
    if (task.kind === 'files') changeFiles(task.steps)
    else if (task.kind === 'check') return check(task.path, task.abandoned)
    else if (task.kind === 'close') {
      const database = databases.get(task.path)
      databases.delete(task.path)
      if (database !== undefined) close(database)
    } else {
      const database = databases.get(task.file.path) ?? tryOpen(task.file)
      if (typeof database === 'string') return { declined: database }
      if (task.kind === 'write') applyCommits(database, task.commits)
      else flush(database)
    }
    return null
  } catch (error) {
    return failureOf(error)
  }
}

function check(path: string, abandoned: Int32Array): TaskReply {
  using stack = new DisposableStack()
  let file: ReadableFile
  try {
    file = stack.use(new ReadableFile(path))
  } catch (error) {
    return { declined: String(error) }
  }
  checkTree(file, checkFreeList(file), () => Atomics.load(abandoned, 0) === 1)
  return null
}

/** The numbers are a file descriptor, a position, and 1 if the write is to be flushed. */
export function runWrite({ numbers, bytes }: MailboxTask): TaskReply {
  try {
    writeAt(numbers[0] as number, numbers[1] as number, bytes, numbers[2] === 1)
    return null
  } catch (error) {
    return failureOf(error)
  }
}

function failureOf(error: unknown): TaskReply {
  const { message, code } = error as NodeJS.ErrnoException
  return { failed: message, code }
}

/** Returns the reason if the file cannot be opened, as when the process has no descriptor left. */
function tryOpen(file: SharedFile): Database | string {
  try {
    // If the directory was moved, LMDB would create another file, which the broker does not read.
    if (inodeOf(file.path) !== file.inode) return `${file.path} has been replaced`
    const database = open(file)
    databases.set(file.path, database)
    return database
  } catch (error) {
    return String(error)
  }
}
