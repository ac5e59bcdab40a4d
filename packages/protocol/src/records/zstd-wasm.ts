// zstd for Node versions whose zlib lacks it (before 22.15): the reference library, compiled to
// WebAssembly by @bokuweb/zstd-wasm. That package's own loader is asynchronous and never releases
// memory, so this file instantiates the module itself.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

/**
 * The exports of the WebAssembly module, under the minified names that they have in the pinned
 * version of @bokuweb/zstd-wasm.
 */
interface Exports {
  readonly f: { readonly buffer: ArrayBuffer; grow(pages: number): number }
  /** Runs the module's static constructors. */
  g(): void
  /** The C function `ZSTD_compressBound`, under its minified export name. */
  i(length: number): number
  /** The C function `ZSTD_compress`, under its minified export name. */
  m(target: number, capacity: number, source: number, length: number, level: number): number
  /** The C function `ZSTD_decompress`, under its minified export name. */
  r(target: number, capacity: number, source: number, length: number): number
  /** The C function `malloc`, under its minified export name. */
  s(length: number): number
  /** The C function `free`, under its minified export name. */
  t(address: number): void
}

declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object, imports: object) => { readonly exports: Exports }
}

const pageBytes = 64 * 1024
/** WebAssembly memory cannot shrink, so an instance that has grown past this is discarded. */
const maxCachedMemoryBytes = 32 * 1024 * 1024
/** ZSTD_error_dstSize_tooSmall, negated as the library returns it. */
const targetTooSmall = -70

let compiled: object | undefined
let cachedInstance: Exports | undefined

export function wasmZstdCompress(bytes: Uint8Array, level: number): Uint8Array {
  const result = call(bytes, instance().i(bytes.length), (zstd, ...args) => zstd.m(...args, level))
  if (typeof result === 'number') throw new Error(`zstd failed to compress (error ${-result})`)
  return result
}

/** Throws RangeError if the output exceeds `maxBytes`, as `zlib.zstdDecompressSync` does. */
export function wasmZstdDecompress(frame: Uint8Array, maxBytes: number): Uint8Array {
  if (hasOversizedWindow(frame))
    throw new Error('zstd failed to decompress (the window is too large)')
  // Guess the output size: a frame's declared size is not trusted, and streaming compressors
  // declare none.
  for (let guess = Math.max(pageBytes, 8 * frame.length); ; guess *= 4) {
    const result = call(frame, Math.min(guess, maxBytes), (zstd, ...args) => zstd.r(...args))
    if (typeof result !== 'number') return result
    if (result !== targetTooSmall) throw new Error(`zstd failed to decompress (error ${-result})`)
    if (guess >= maxBytes) throw new RangeError(`the output exceeds ${maxBytes} bytes`)
  }
}

/**
 * The streaming decoders of zlib and Java reject a window above 128 MiB, but ZSTD_decompress
 * accepts it. A broker must not accept a batch that its consumers cannot read.
 */
function hasOversizedWindow([magic, , , , flags = 0, descriptor = 0]: Uint8Array): boolean {
  const [isSkippable, isSingleSegment] = [magic !== 0x28, (flags & 0x20) !== 0]
  return !isSkippable && !isSingleSegment && descriptor > 0x88
}

/**
 * Runs a zstd library function on `input`. Returns a copy of its output, or the library's negative
 * error code.
 */
function call(
  input: Uint8Array,
  capacity: number,
  work: (zstd: Exports, ...args: Parameters<Exports['r']>) => number,
): Uint8Array | number {
  const zstd = instance()
  // Clear the cached instance during the call, so that the instance is discarded if the call
  // throws.
  cachedInstance = undefined
  const source = zstd.s(input.length + capacity)
  if (source === 0) throw new RangeError(`zstd cannot allocate ${input.length + capacity} bytes`)
  const target = source + input.length
  new Uint8Array(zstd.f.buffer).set(input, source)
  const length = work(zstd, target, capacity, source, input.length)
  const result = length < 0 ? length : new Uint8Array(zstd.f.buffer).slice(target, target + length)
  zstd.t(source)
  if (zstd.f.buffer.byteLength <= maxCachedMemoryBytes) cachedInstance = zstd
  return result
}

function instance(): Exports {
  if (cachedInstance !== undefined) return cachedInstance
  const main = createRequire(import.meta.url).resolve('@bokuweb/zstd-wasm')
  compiled ??= new WebAssembly.Module(readFileSync(join(dirname(main), 'zstd.wasm')))
  const abort = (): never => {
    throw new Error('the zstd library aborted')
  }
  const resizeHeap = (bytes: number): boolean => {
    exports.f.grow(Math.ceil(((bytes >>> 0) - exports.f.buffer.byteLength) / pageBytes))
    return true
  }
  const imports = { a: { a: abort, b: abort, c: abort, d: abort, e: resizeHeap } }
  const { exports } = new WebAssembly.Instance(compiled, imports)
  exports.g()
  cachedInstance = exports
  return exports
}
