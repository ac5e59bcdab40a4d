// The blocking work of the object stores: files and hashes. It runs in `object-threads.ts`.

import { createHash, randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { renameFile, syncFile } from '@klamm/base/durable-files'
import type { ObjectRange } from '@klamm/base/env'
import { mountProblem } from './mount-points.ts'

/** Marks a file that is still being written. No key has this character. */
const unfinished = '~'
/** An unfinished file of this age was left by a crash, in ms. */
const abandonedMs = 3_600_000
const pageSize = 1_000

export const objectTasks = { digests, put, get, list, remove, open, hasHardLinks, isUnlinked }

export type ObjectTasks = typeof objectTasks

export interface ObjectTask {
  readonly name: keyof ObjectTasks
  readonly args: readonly unknown[]
}

export function runTask({ name, args }: ObjectTask): unknown {
  return Reflect.apply(objectTasks[name], undefined, args)
}

function digests(bytes: Uint8Array): { sha256: string; md5: string | undefined } {
  const sha256 = createHash('sha256').update(bytes).digest('hex')
  try {
    return { sha256, md5: createHash('md5').update(bytes).digest('base64') }
  } catch {
    // OpenSSL has no MD5 in FIPS mode.
    return { sha256, md5: undefined }
  }
}

/** The folders below `root` that lead to `key`, outermost first. */
function foldersTo(root: string, key: string): string[] {
  const segments = key.split('/').slice(0, -1)
  return segments.map((_, i) => join(root, ...segments.slice(0, i + 1)))
}

function draftIn(folder: string): string {
  return join(folder, unfinished + randomBytes(16).toString('hex'))
}

/** Fails with ENOENT if `root` is missing. */
function put(root: string, key: string, bytes: Uint8Array, keepsExisting: boolean): void {
  const path = join(root, key)
  const draft = draftIn(dirname(path))
  const folders = foldersTo(root, key)
  try {
    // A concurrent `remove` deletes the folder while it is empty.
    for (let attempt = 1; ; attempt++) {
      try {
        for (const folder of folders) createUnlessPresent(folder)
        fs.writeFileSync(draft, bytes, { flush: true, mode: 0o600 })
        break
      } catch (error) {
        if (codeOf(error) !== 'ENOENT' || attempt === 3) throw error
      }
    }
    if (!keepsExisting) renameFile(draft, path)
    // Without hard links, the last of two racing writers wins.
    else if (!linkUnlessPresent(draft, path) && !fs.existsSync(path)) renameFile(draft, path)
  } finally {
    quietly(() => fs.unlinkSync(draft))
  }
  for (const folder of [root, ...folders].reverse()) flushFolder(folder)
}

function createUnlessPresent(folder: string): void {
  try {
    fs.mkdirSync(folder, { mode: 0o700 })
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  }
}

/** False on a file system without hard links, such as some network file systems. */
function linkUnlessPresent(draft: string, path: string): boolean {
  try {
    fs.linkSync(draft, path)
  } catch (error) {
    if (['EPERM', 'ENOTSUP', 'ENOSYS'].includes(codeOf(error))) return false
    if (codeOf(error) !== 'EEXIST') throw error
  }
  return true
}

function hasHardLinks(root: string): boolean {
  const [draft, link] = [draftIn(root), draftIn(root)]
  try {
    fs.writeFileSync(draft, '', { mode: 0o600 })
    return linkUnlessPresent(draft, link)
  } finally {
    for (const path of [draft, link]) quietly(() => fs.unlinkSync(path))
  }
}

/**
 * Opens and closes the folders that lead to `key`. Fails with ENOENT only if `root` is missing. For
 * a claim that is still missing, returns why no backup may begin here.
 */
function open(root: string, key: string, isClaim: boolean): string | undefined {
  fs.opendirSync(root).closeSync()
  if (isClaim && !fs.existsSync(join(root, key))) return mountProblem(root)
  try {
    for (const folder of foldersTo(root, key)) fs.opendirSync(folder).closeSync()
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
  }
  return undefined
}

function flushFolder(path: string): void {
  try {
    syncFile(path)
  } catch (error) {
    // Some network file systems cannot flush a folder, and need not.
    if (!['EINVAL', 'ENOTSUP'].includes(codeOf(error))) throw error
  }
}

/** Returns fewer bytes than `range` if the file ends before it. */
function get(root: string, key: string, range: ObjectRange | undefined): Uint8Array<ArrayBuffer> {
  const file = fs.openSync(join(root, key), 'r')
  try {
    const { size } = fs.fstatSync(file)
    const { position, length } = range ?? { position: 0, length: size }
    const bytes = new Uint8Array(Math.max(0, Math.min(length, size - position)))
    for (let filled = 0; filled < bytes.length;) {
      const count = fs.readSync(file, bytes, filled, bytes.length - filled, position + filled)
      if (count === 0) return bytes.slice(0, filled)
      filled += count
    }
    return bytes
  } finally {
    fs.closeSync(file)
  }
}

/** Returns pages whose names are joined by NUL, which takes far less memory than the names. */
function list(root: string, folder: string, nowMs: number): string[] {
  const pages: string[] = []
  let names: string[] = []
  const directory = fs.opendirSync(join(root, folder), { bufferSize: 256 })
  try {
    for (let entry = directory.readSync(); entry !== null; entry = directory.readSync()) {
      const { name } = entry
      if (name.startsWith(unfinished)) removeIfAbandoned(join(root, folder, name), nowMs)
      else names.push(entry.isDirectory() ? `${name}/` : name)
      if (names.length < pageSize) continue
      pages.push(names.join('\0'))
      names = []
    }
  } finally {
    directory.closeSync()
  }
  return names.length === 0 ? pages : [...pages, names.join('\0')]
}

function removeIfAbandoned(path: string, nowMs: number): void {
  if (!/~[\da-f]{32}$/.test(path)) return
  quietly(() => {
    if (nowMs - fs.statSync(path).mtimeMs > abandonedMs) fs.unlinkSync(path)
  })
}

/** As in S3, a folder disappears with its last object. */
function remove(root: string, key: string): void {
  const path = join(root, key)
  fs.unlinkSync(path)
  quietly(() => {
    for (let folder = dirname(path); folder.length > root.length; folder = dirname(folder)) {
      fs.rmdirSync(folder)
    }
  })
}

/** Whether an open folder is deleted, and its file system is still the one at `root`. */
function isUnlinked(descriptor: number, root: string): boolean {
  const { nlink, dev } = fs.fstatSync(descriptor)
  let path = root
  while (!fs.existsSync(path) && dirname(path) !== path) path = dirname(path)
  return nlink === 0 && fs.statSync(path).dev === dev
}

function quietly(cleanUp: () => void): void {
  try {
    cleanUp()
  } catch (error) {
    // Nothing depends on it, whatever the file system says.
    if (!Object.hasOwn(Object(error), 'syscall')) throw error
  }
}

export function codeOf(error: unknown): string {
  return `${Object(error).code}`
}
