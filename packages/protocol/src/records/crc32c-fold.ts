// Makes long inputs short without changing their CRC-32C, faster than the library sums them.
//
// A checksum is a remainder by a polynomial, so one may first take the remainder by any multiple of
// that. This multiple has six terms, all a whole number of bytes apart: dividing by it is no more
// than five XORs, which WebAssembly does on 16 bytes at once (decision 20).

/**
 * x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of Castagnoli's polynomial, and so is its
 * 32nd power, whose exponents are these times 32 bits. In bytes.
 */
const degreeBytes = 209 * 4
const termBytes = [144, 54, 39, 14, 0].map(exponent => exponent * 4)

const vectorBytes = 16
/** Of one turn of the loop. */
const stepBytes = 4 * vectorBytes

// The memory is one page: the remainder, zeros that stand before the input, the input.
const pageBytes = 64 * 1024
const remainderAt = 0
const inputAt = 2048

/** The least and the most that `fold` takes. */
export const minFoldBytes = degreeBytes + stepBytes
export const maxFoldBytes = pageBytes - inputAt - stepBytes

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer }
  /** XORs into each byte of [at, end) those at `termBytes` behind its place from `from` on. */
  divide(at: number, end: number, from: number): void
}

/** As far as it is used here; Node has none with `--jitless`. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object
  readonly Instance: new (module: object) => { readonly exports: Exports }
}

export class CrcFolder {
  readonly #divide: Exports['divide']
  readonly #bytes: Uint8Array
  readonly #view: DataView

  private constructor({ memory, divide }: Exports) {
    this.#divide = divide
    this.#bytes = new Uint8Array(memory.buffer)
    this.#view = new DataView(memory.buffer)
  }

  /** Undefined where there is no WebAssembly, none with vectors, or no address space for it. */
  static open(): CrcFolder | undefined {
    try {
      return new CrcFolder(new WebAssembly.Instance(new WebAssembly.Module(program())).exports)
    } catch {
      return undefined
    }
  }

  /**
   * Fewer than `minFoldBytes` whose checksum, gone on with from 0xffffffff, is that of `input` gone
   * on with from `previous`. Valid until the next call.
   */
  fold(input: Uint8Array, previous: number): Uint8Array {
    const bytes = this.#bytes
    const end = inputAt + input.length
    const remainderBytes = degreeBytes + ((input.length - degreeBytes) % stepBytes)
    const quotientEnd = end - remainderBytes
    bytes.set(input, inputAt)
    // What a checksum begins with acts as if it were added to the first four bytes.
    this.#view.setInt32(inputAt, this.#view.getInt32(inputAt, true) ^ ~previous, true)
    this.#divide(inputAt, quotientEnd, inputAt - degreeBytes)
    // The last bytes get their share of the quotient, and are no part of it themselves.
    bytes.copyWithin(remainderAt, quotientEnd, end)
    bytes.fill(0, quotientEnd, end)
    this.#divide(remainderAt, remainderAt + remainderBytes, quotientEnd - degreeBytes)
    return bytes.subarray(remainderAt, remainderAt + remainderBytes)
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

/** `Exports.divide`. It does whole steps, so it may go beyond `end` by less than one. */
function division(): number[] {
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

/** A module with `Exports` (section 5.5). */
function program(): Uint8Array {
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
  const code = section(10, sized([0, ...division()]))
  return Uint8Array.from([header, threeIntegersToNothing, oneFunction, onePage, names, code].flat())
}

/** A number below 2^13 in two bytes, which are the same with a sign and without. */
function leb128(value: number): number[] {
  return [0x80 | (value & 0x7f), value >>> 7]
}
