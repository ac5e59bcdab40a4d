// Splits a stream of user-supplied text into lines without decoding it, so every byte of a line is
// kept whatever its encoding. Lines end at LF or CRLF only. For whole files see text-file.ts.

import { Buffer } from 'node:buffer'
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { ConfigError } from '../env/errors.ts'

export interface LineOptions {
  /** The name of the stream, used in error messages. */
  readonly name: string
  /**
   * Returns the maximum line length, excluding the line ending. This function is called for each
   * line, so the limit may change between lines.
   */
  readonly maxBytes: () => number
  /** Treats the input as binary: only LF ends a line, and a byte order mark is data. */
  readonly isBinary?: boolean | undefined
}

/** Thrown when the next line of the input is longer than `maxBytes`. */
export class LineTooLongError extends Error {
  override readonly name = 'LineTooLongError'
}

const lineFeed = 0x0a
const carriageReturn = 0x0d

/** The length of UTF-8's byte order mark, the longest one. */
const markBytes = 3

/**
 * For each input chunk, yields the lines that end in that chunk. The lines are views of the chunks.
 * A leading UTF-8 byte order mark is dropped, and the last line needs no line ending. Throws
 * ConfigError for the mark of UTF-16. Throws LineTooLongError as soon as a line exceeds the limit,
 * without reading the rest of the line.
 */
export async function* linesOf(
  input: AsyncIterable<Buffer>,
  options: LineOptions,
): AsyncGenerator<Iterable<Buffer>> {
  const splitter = new Splitter(options)
  const chunks = options.isBinary === true ? input : withoutByteOrderMark(input, options.name)
  for await (const chunk of chunks) yield splitter.push(chunk)
  yield splitter.end()
}

class Splitter {
  readonly #options: LineOptions
  /** The start of a line whose end has not arrived yet. */
  #parts: Buffer[] = []
  #partBytes = 0

  constructor(options: LineOptions) {
    this.#options = options
  }

  *push(chunk: Buffer): Generator<Buffer> {
    let start = 0
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, start)) {
      const line = this.#joined(chunk.subarray(start, end))
      start = end + 1
      const isCrLf = line.at(-1) === carriageReturn && this.#options.isBinary !== true
      yield this.#checked(isCrLf ? line.subarray(0, -1) : line)
    }
    if (start === chunk.length) return
    this.#parts.push(chunk.subarray(start))
    this.#partBytes += chunk.length - start
    // Allow one extra byte, which may be the CR of a CRLF.
    if (this.#partBytes > this.#options.maxBytes() + 1) throw this.#tooLong()
  }

  *end(): Generator<Buffer> {
    if (this.#partBytes > 0) yield this.#checked(this.#joined(Buffer.alloc(0)))
  }

  #joined(last: Buffer): Buffer {
    if (this.#partBytes === 0) return last
    const line = Buffer.concat([...this.#parts, last])
    this.#parts = []
    this.#partBytes = 0
    return line
  }

  #checked(line: Buffer): Buffer {
    if (line.length > this.#options.maxBytes()) throw this.#tooLong()
    return line
  }

  #tooLong(): LineTooLongError {
    const { name, maxBytes } = this.#options
    return new LineTooLongError(`a line of ${name} is longer than ${maxBytes()} bytes`)
  }
}

async function* withoutByteOrderMark(
  input: AsyncIterable<Buffer>,
  name: string,
): AsyncGenerator<Buffer> {
  let head: Buffer | undefined = Buffer.alloc(0)
  for await (const chunk of input) {
    if (head === undefined) {
      yield chunk
      continue
    }
    head = Buffer.concat([head, chunk])
    // A short line that is typed at a terminal is yielded at once.
    if (head.length < markBytes && !head.includes(lineFeed)) continue
    yield checkedHead(head, name)
    head = undefined
  }
  if (head !== undefined) yield checkedHead(head, name)
}

function checkedHead(head: Buffer, name: string): Buffer {
  const encoding = getBOMEncoding(head)
  if (encoding === null) return head
  if (encoding === 'utf-8') return head.subarray(markBytes)
  throw new ConfigError(
    `${name} begins with the byte order mark of ${encoding.toUpperCase()}; save it as UTF-8`,
  )
}
