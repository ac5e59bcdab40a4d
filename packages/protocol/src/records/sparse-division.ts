// Fast polynomial long division for CRCs, implemented with WebAssembly SIMD.
//
// The divisor must have only a few terms, and every exponent must be a multiple of 8. The division
// then works on whole bytes, and needs just one XOR per term for every 16 bytes of input. See
// docs/internals/design/storage.md#checksums-and-checked-reads.

const vectorBytes = 16
/** Bytes processed per loop iteration. */
export const stepBytes = 4 * vectorBytes
/** The size of the WebAssembly memory, which is a single page. */
export const pageBytes = 64 * 1024

export interface Divider {
  readonly memory: { readonly buffer: ArrayBuffer }
  /**
   * Runs the polynomial division in place on the bytes from `at` to `end`. It works in whole steps
   * of `stepBytes` and runs at least one step, so it may write beyond `end`.
   *
   * For every byte `i`, it computes `memory[at + i] ^= memory[from + term + i]`. It does so once
   * for each `term` in the `termBytes` that were passed to `openDivider`.
   */
  divide(at: number, end: number, from: number): void
}

/**
 * The global `WebAssembly` object, with only the members that this file uses. It does not exist if
 * Node runs with `--jitless`.
 */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object
  readonly Instance: new (module: object) => { readonly exports: Divider }
}

/**
 * Creates a WebAssembly routine that divides by one fixed polynomial. `termBytes` lists all
 * exponents of the polynomial except the highest, each divided by 8. Each entry must be below
 * 8,000.
 *
 * Returns undefined if WebAssembly or SIMD is unavailable, or if the process has too little address
 * space for a WebAssembly memory.
 */
export function openDivider(termBytes: readonly number[]): Divider | undefined {
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(moduleBinary(termBytes))).exports
  } catch {
    return undefined
  }
}

/** Instructions in the binary format (WebAssembly 2.0, section 5.4). */
const op = {
  loop: [0x03, 0x40],
  end: [0x0b],
  repeatIf: [0x0d, 0],
  get: (local: number) => [0x20, local],
  set: (local: number) => [0x21, local],
  constant: (value: number) => [0x41, ...leb128(value)],
  lessThan: [0x49],
  add: [0x6a],
  loadVector: (offset: number) => [0xfd, 0x00, 0, ...leb128(offset)],
  storeVector: (offset: number) => [0xfd, 0x0b, 0, ...leb128(offset)],
  xorVectors: [0xfd, 0x51],
}

/** Returns the WebAssembly bytecode of `Divider.divide`. */
function divideBytecode(termBytes: readonly number[]): number[] {
  const [at, end, from] = [0, 1, 2]
  const code = [op.loop]
  for (let offset = 0; offset < stepBytes; offset += vectorBytes) {
    code.push(op.get(at), op.get(at), op.loadVector(offset))
    for (const term of termBytes) {
      code.push(op.get(from), op.loadVector(offset + term), op.xorVectors)
    }
    code.push(op.storeVector(offset))
  }
  for (const local of [at, from]) {
    code.push(op.get(local), op.constant(stepBytes), op.add, op.set(local))
  }
  code.push(op.get(at), op.get(end), op.lessThan, op.repeatIf, op.end, op.end)
  return code.flat()
}

/**
 * Returns the binary of a WebAssembly module that exports a `Divider` (WebAssembly 2.0, section
 * 5.5).
 */
function moduleBinary(termBytes: readonly number[]): Uint8Array {
  const sized = (bytes: number[]) => [...leb128(bytes.length), ...bytes]
  const ascii = (text: string) => Array.from(text, letter => letter.charCodeAt(0))
  const section = (id: number, ...items: number[][]) => [
    id,
    ...sized([items.length, ...items.flat()]),
  ]
  const header = [...ascii('\0asm'), 1, 0, 0, 0]
  const threeIntegersToNothing = section(1, [0x60, 3, 0x7f, 0x7f, 0x7f, 0])
  const oneFunction = section(3, [0])
  const onePage = section(5, [1, 1, 1])
  const names = section(7, [...sized(ascii('memory')), 2, 0], [...sized(ascii('divide')), 0, 0])
  const code = section(10, sized([0, ...divideBytecode(termBytes)]))
  return Uint8Array.from([header, threeIntegersToNothing, oneFunction, onePage, names, code].flat())
}

/** Encodes a number below 2^13 in two bytes, valid as both signed and unsigned LEB128. */
function leb128(value: number): number[] {
  return [0x80 | (value & 0x7f), value >>> 7]
}
