// Reads the text files that users write. The size limit, byte order marks, encodings and line ends
// are handled here, so that every parser gets the same text whichever editor saved the file.

import { Buffer } from 'node:buffer'
import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { ConfigError } from '../env/errors.ts'
import { systemCode } from './socket-errors.ts'

/** The default size limit of a file. Configuration files and key stores are far smaller. */
export const maxUserFileBytes = 1024 * 1024

const lineEnd = /\r\n?|\n/g

const readFailures: Readonly<Record<string, string>> = {
  ENOENT: 'the file does not exist',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
}

/** Reads a file's text, as `decodeText` returns it. Throws a ConfigError that names the path. */
export function readTextFile(path: string, maxBytes?: number): string {
  return decodeText(readUserFile(path, maxBytes), path)
}

/**
 * Returns the contents of a file, pipe or device. Reads at most one byte more than `maxBytes`. If
 * the read fails or the contents exceed `maxBytes`, throws a ConfigError that includes the path.
 */
export function readUserFile(path: string, maxBytes: number = maxUserFileBytes): Buffer {
  const bytes = readStart(path, maxBytes + 1)
  if (bytes.length <= maxBytes) return bytes
  throw new ConfigError(`cannot read ${path}: it is larger than the limit of ${maxBytes} bytes`)
}

function readStart(path: string, maxBytes: number): Buffer {
  let descriptor: number | undefined
  try {
    descriptor = openSync(path, 'r')
    const chunks: Buffer[] = []
    for (let left = maxBytes; left > 0;) {
      const chunk = Buffer.alloc(Math.min(left, 64 * 1024))
      const count = readSync(descriptor, chunk)
      if (count === 0) break
      chunks.push(chunk.subarray(0, count))
      left -= count
    }
    return Buffer.concat(chunks)
  } catch (error) {
    const code = systemCode(error) ?? ''
    const reason = readFailures[code]
    const detail = reason === undefined ? `${error}` : `${reason} (${code})`
    throw new ConfigError(`cannot read ${path}: ${detail}`, { cause: error })
  } finally {
    if (descriptor !== undefined) closeSync(descriptor)
  }
}

/**
 * Decodes text as `strictDecoder` does, and converts CRLF and CR to LF. Throws a ConfigError that
 * begins with `name`. It never quotes the input, which may contain passwords.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  let text: string
  try {
    text = strictDecoder(bytes).decode(bytes)
  } catch {
    const [valid = ''] = legacyHookDecode(bytes).split('\uFFFD', 1)
    const line = valid.split(lineEnd).length
    throw new ConfigError(`${name}: line ${line} is not valid UTF-8; save it as UTF-8`)
  }
  // UTF-32, and UTF-16 without a byte order mark, can pass for valid text that is full of NULs.
  if (text.includes('\0')) {
    throw new ConfigError(`${name} is not a text file in UTF-8: it has NUL bytes; save it as UTF-8`)
  }
  // In concatenated files, a byte order mark can also appear at the start of a later line.
  return text.replaceAll(lineEnd, '\n').replaceAll(/(?<=^|\n)\uFEFF+/g, '')
}

/**
 * A decoder for the text that begins with `start`: UTF-8, unless a byte order mark says UTF-16. It
 * throws for invalid bytes, where WHATWG's `decode` would put U+FFFD into a password.
 */
export function strictDecoder(start: Uint8Array): InstanceType<typeof TextDecoder> {
  return new TextDecoder(getBOMEncoding(start) ?? 'utf-8', { fatal: true })
}

/**
 * Returns a fingerprint that changes whenever the file changes. For a pipe the fingerprint is
 * constant, which prevents a reload, because a pipe can be read only once.
 */
export function fileVersion(path: string): string {
  try {
    const stats = statSync(path, { bigint: true })
    return stats.isFile() ? `${stats.ino} ${stats.size} ${stats.ctimeNs}` : 'not a file'
  } catch {
    return 'missing'
  }
}

/** Undefined if the text is not valid JSON. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
