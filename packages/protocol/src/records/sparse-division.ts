// Long division of bytes by a polynomial that has few terms, all a whole number of bytes apart: no
// more than an XOR for each, which WebAssembly does on 16 bytes at once (decision 20).

const vectorBytes = 16
/** Of one turn of the loop. */
export const stepBytes = 4 * vectorBytes
/** The memory is one page. */
export const pageBytes = 64 * 1024

export interface Divider {
  readonly memory: { readonly buffer: ArrayBuffer }
  /**
   * XORs into each byte of [at, end) those at `termBytes` behind its place from `from` on. It does
   * whole steps, one at least, so it may go beyond `end`.
   */
  divide(at: number, end: number, from: number): void
}

/** As far as it is used here; Node has none with `--jitless`. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object
  readonly Instance: new (module: object) => { readonly exports: Divider }
}

/**
 * `termBytes` are the exponents but for the highest, each below 8,000. Undefined where there is no
 * WebAssembly, none with vectors, or no address space for it.
 */
export function openDivider(termBytes: readonly number[]): Divider | undefined {
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(program(termBytes))).exports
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

/** `Divider.divide`. */
function division(termBytes: readonly number[]): number[] {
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

/** A module that exports a `Divider` (section 5.5). */
function program(termBytes: readonly number[]): Uint8Array {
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
  const code = section(10, sized([0, ...division(termBytes)]))
  return Uint8Array.from([header, threeIntegersToNothing, oneFunction, onePage, names, code].flat())
}

/** A number below 2^13 in two bytes, which are the same with a sign and without. */
function leb128(value: number): number[] {
  return [0x80 | (value & 0x7f), value >>> 7]
}
