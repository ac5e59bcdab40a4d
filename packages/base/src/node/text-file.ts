// Reads the text files that users write. The size limit, byte order marks, encodings and line ends
// are handled here, so that every parser gets the same text whichever editor saved the file.

import { Buffer, isUtf8 } from 'node:buffer'
import { closeSync, openSync, readSync } from 'node:fs'
import { ConfigError } from '../env/errors.ts'
import { systemCode } from './socket-errors.ts'

/** The default size limit of a file. Configuration files and key stores are far smaller. */
export const maxUserFileBytes = 1024 * 1024

export interface DecodeOptions {
  /** The name of the file or stream, used in error messages. */
  readonly name: string
  /** The encoding to assume when the bytes are not UTF-8. By default such input is rejected. */
  readonly fallback?: 'latin1' | 'windows-1252'
  /** Called with a warning when the fallback is used, because the encoding is then a guess. */
  readonly onFallback?: (warning: string) => void
}

export interface TextFileOptions extends Omit<DecodeOptions, 'name'> {
  readonly maxBytes?: number
}

export interface DetectedEncoding {
  readonly encoding: 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32'
  /** The length of the byte order mark; 0 when there is none. */
  readonly bomBytes: number
}

/** The UTF-32 byte order mark begins with the UTF-16 mark, so UTF-32 is checked first. */
const byteOrderMarks: readonly (readonly [DetectedEncoding['encoding'], readonly number[]])[] = [
  ['utf-32', [0xff, 0xfe, 0x00, 0x00]],
  ['utf-32', [0x00, 0x00, 0xfe, 0xff]],
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
]

/** How many leading bytes decide whether text without a byte order mark is UTF-16. */
const sampleBytes = 256

const readFailures: Readonly<Record<string, string>> = {
  ENOENT: 'the file does not exist',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
}

/** Reads a file's text, as `decodeText` returns it. Throws a ConfigError that names the path. */
export function readTextFile(path: string, options: TextFileOptions = {}): string {
  return decodeText(readUserFile(path, options.maxBytes), { ...options, name: path })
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
    for (let left = maxBytes; left > 0; ) {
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
 * Decodes UTF-8 or UTF-16, drops the byte order mark and converts CRLF and CR to LF. Throws
 * ConfigError for invalid input. The error never quotes the input, because the input may contain
 * passwords.
 */
export function decodeText(bytes: Uint8Array, options: DecodeOptions): string {
  const { encoding, bomBytes } = detectEncoding(bytes)
  const content = bytes.subarray(bomBytes)
  if (encoding === 'utf-32') {
    throw new ConfigError(`${options.name} is encoded as UTF-32; save it as UTF-8`)
  }
  const text =
    encoding === 'utf-8' ? decodeUtf8(content, options) : decodeUtf16(content, encoding, options)
  if (text.includes('\0')) {
    throw new ConfigError(`${options.name} is not a text file: it contains NUL bytes`)
  }
  // In concatenated files, a byte order mark can also appear at the start of a later line.
  return text.replaceAll(/\r\n?/g, '\n').replaceAll(/(?<=^|\n)\uFEFF+/g, '')
}

/** Checks only the first bytes, so this function also works on the first chunk of a stream. */
export function detectEncoding(bytes: Uint8Array): DetectedEncoding {
  for (const [encoding, mark] of byteOrderMarks) {
    if (mark.every((byte, i) => bytes[i] === byte)) return { encoding, bomBytes: mark.length }
  }
  const sample = bytes.subarray(0, Math.min(bytes.length, sampleBytes) & ~1)
  if (isMostlyAscii(sample, 0)) return { encoding: 'utf-16le', bomBytes: 0 }
  if (isMostlyAscii(sample, 1)) return { encoding: 'utf-16be', bomBytes: 0 }
  return { encoding: 'utf-8', bomBytes: 0 }
}

/**
 * Whether at least three quarters of the 16-bit code units are ASCII characters. `lowAt` is the
 * position of the low byte in each unit: 0 for little-endian, 1 for big-endian.
 */
function isMostlyAscii(sample: Uint8Array, lowAt: 0 | 1): boolean {
  let ascii = 0
  for (let i = 0; i < sample.length; i += 2) {
    const low = sample[i + lowAt] ?? 0
    const isText = (low >= 0x20 && low < 0x7f) || low === 0x09 || low === 0x0a || low === 0x0d
    if (isText && sample[i + 1 - lowAt] === 0) ascii += 1
  }
  return ascii >= 2 && ascii >= 0.75 * (sample.length / 2)
}

function decodeUtf8(bytes: Uint8Array, { name, fallback, onFallback }: DecodeOptions): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (isUtf8(buffer)) return buffer.toString('utf8')
  const lines = buffer
    .toString('latin1')
    .split(/\r\n?|\n/)
    .map(line => Buffer.from(line, 'latin1'))
  const problem = `${name}: line ${lines.findIndex(line => !isUtf8(line)) + 1} is not valid UTF-8`
  if (fallback === undefined) throw new ConfigError(`${problem}; save the file as UTF-8`)
  if (!buffer.includes(0)) {
    onFallback?.(`${problem} and is read as ${fallback}; if that is wrong, save the file as UTF-8`)
  }
  // Decode line by line, so that one line in another encoding does not garble the UTF-8 lines.
  const legacy = new TextDecoder('windows-1252')
  return lines
    .map(line => {
      if (isUtf8(line)) return line.toString('utf8')
      return fallback === 'latin1' ? line.toString('latin1') : legacy.decode(line)
    })
    .join('\n')
}

function decodeUtf16(bytes: Uint8Array, encoding: string, { name }: DecodeOptions): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch (error) {
    const message = `${name} appears to be UTF-16 but is not valid UTF-16; save it as UTF-8`
    throw new ConfigError(message, { cause: error })
  }
}
