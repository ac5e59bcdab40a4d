// Buffers for the rows of a job table. Rows are kept as UTF-8, off the heap: as strings they would
// cost more in garbage collection and in conversions than all decisions about them.

/** What pure code needs of Node's Buffer. `read` and `write` take what `allocate` has returned. */
export interface Utf8 {
  /** The result has an `ArrayBuffer` of its own, whose contents are undefined. */
  allocate(length: number): Uint8Array
  read(bytes: Uint8Array, from: number, to: number): string
  /** Returns the number of bytes. */
  write(text: string, bytes: Uint8Array, at: number): number
}

export interface Bytes {
  readonly array: Uint8Array
  readonly view: DataView
}

export const lineFeed = 10

/** Up to these lengths, a loop is faster than a call into the runtime. */
const short = { text: 48, copy: 160 }
const notPrintable = /[^ -~]/

export function bytesOf(array: Uint8Array): Bytes {
  return { array, view: new DataView(array.buffer, array.byteOffset, array.length) }
}

export function copy(source: Bytes, from: number, length: number, target: Bytes, at: number): void {
  if (length > short.copy || length < 4) {
    target.array.set(source.array.subarray(from, from + length), at)
    return
  }
  const input = source.view
  const output = target.view
  const last = length - 4
  for (let i = 0; i < last; i += 4) output.setInt32(at + i, input.getInt32(from + i, true), true)
  output.setInt32(at + last, input.getInt32(from + last, true), true)
}

/** Orders two texts as `<` orders them as strings. */
export function compare(
  a: DataView,
  aAt: number,
  aLength: number,
  b: DataView,
  bAt: number,
  bLength: number,
): number {
  const length = Math.min(aLength, bLength)
  let i = 0
  while (i + 4 <= length && a.getInt32(aAt + i, true) === b.getInt32(bAt + i, true)) i += 4
  for (; i < length; i++) {
    const x = a.getUint8(aAt + i)
    const y = b.getUint8(bAt + i)
    // In UTF-16, surrogates (which start with 0xf0 here) come before U+E000 (0xee).
    if (x !== y) return x < 0xee || y < 0xee ? x - y : (x ^ 0x10) - (y ^ 0x10)
  }
  return aLength - bLength
}

const empty = bytesOf(new Uint8Array(0))

/** A buffer that grows. */
export class ByteWriter {
  bytes: Bytes = empty
  length = 0
  readonly #utf8: Utf8
  #capacity = 0

  constructor(utf8: Utf8) {
    this.#utf8 = utf8
  }

  byte(value: number): void {
    this.reserve(1)[this.length++] = value
  }

  text(text: string): void {
    if (text.length <= short.text && this.ascii(text)) return
    const array = this.reserve(3 * text.length)
    this.length += this.#utf8.write(text, array, this.length)
  }

  /** Writes nothing and returns false unless the text is printable ASCII. */
  ascii(text: string): boolean {
    const count = text.length
    const array = this.reserve(count)
    const at = this.length
    if (count > short.text) {
      if (notPrintable.test(text)) return false
      this.length += this.#utf8.write(text, array, at)
      return true
    }
    for (let i = 0; i < count; i++) {
      const code = text.charCodeAt(i)
      if (code < 32 || code > 126) return false
      array[at + i] = code
    }
    this.length = at + count
    return true
  }

  copy(source: Bytes, from: number, length: number): void {
    this.reserve(length)
    copy(source, from, length, this.bytes, this.length)
    this.length += length
  }

  /** Returns the contents, which the next write overwrites. */
  take(): Uint8Array {
    const taken = this.bytes.array.subarray(0, this.length)
    this.length = 0
    return taken
  }

  /** Frees the buffer, if it is empty. */
  shrink(): void {
    if (this.length > 0) return
    this.bytes = empty
    this.#capacity = 0
  }

  /** Returns the array, with room for `count` more bytes. */
  reserve(count: number): Uint8Array {
    if (this.length + count > this.#capacity) this.#grow(count)
    return this.bytes.array
  }

  #grow(count: number): void {
    const array = this.#utf8.allocate(2 * this.length + count + 256)
    array.set(this.bytes.array.subarray(0, this.length))
    this.bytes = bytesOf(array)
    this.#capacity = array.length
  }
}
