// A small JSON file that no other broker can supply, with a copy that repairs it. The copy is
// `<path>.copy`: the SHA-256 of the text on one line, and then the text. Releases up to 0.3.0 write
// only the file itself, so a file that differs from its copy is not always damaged.

import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { replaceFile, systemCode } from '@klamm/base/node'

/** Returns when both files are durable. */
export function writeWithCopy(path: string, text: string): void {
  replaceFile(`${path}.copy`, copyOf(text), 0o666)
  replaceFile(path, text, 0o666)
}

/**
 * Returns the copy's text if the file is missing or damaged. Undefined if there is neither.
 * `counter` names a field that only grows, and that may be all that a release changes.
 */
export function readWithCopy(path: string, counter?: string): string | undefined {
  const [file, copy] = [readIfThere(path), readIfThere(`${path}.copy`)?.toString()]
  const copied = copy?.slice(copy.indexOf('\n') + 1)
  if (copied === undefined || copy !== copyOf(copied)) return file?.toString()
  return file === undefined || isDamaged(file, Buffer.from(copied), counter)
    ? copied
    : file.toString()
}

/** Writes the file and its copy again, unless both are intact. Call once the text has been used. */
export function repairWithCopy(path: string, counter?: string): void {
  const text = readWithCopy(path, counter)
  if (text === undefined) return
  const [file, copy] = [readIfThere(path), readIfThere(`${path}.copy`)]
  if (file?.toString() !== text || copy?.toString() !== copyOf(text)) writeWithCopy(path, text)
}

/**
 * No release changes just one byte of such a file, except to raise `counter`, where a number that
 * is too large does no harm. Damage to more bytes leaves no valid JSON.
 */
function isDamaged(file: Buffer, copied: Buffer, counter: string | undefined): boolean {
  const changed = file.filter((byte, i) => byte !== copied[i])
  try {
    const value = JSON.parse(file.toString())
    if (file.length !== copied.length || changed.length !== 1) return false
    return counter === undefined || !(value[counter] > JSON.parse(copied.toString())[counter])
  } catch {
    return true
  }
}

function copyOf(text: string): string {
  return `${createHash('sha256').update(text).digest('hex')}\n${text}`
}

function readIfThere(path: string): Buffer | undefined {
  try {
    return readFileSync(path)
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return undefined
    // A bad block reads as an empty file, which is damaged.
    if (systemCode(error) === 'EIO') return Buffer.alloc(0)
    throw error
  }
}
