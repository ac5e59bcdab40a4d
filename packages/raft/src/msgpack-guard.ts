// Validates MessagePack bytes before they reach the general decoder. Allows only arrays, byte
// strings, numbers, booleans and nil, with bounded depth and lengths that fit the input. Untrusted
// input thus cannot set a property, select a type, force a large allocation or overflow the stack.

/**
 * Returns why the bytes are invalid, or undefined if they are exactly one well-formed MessagePack
 * value that consists only of arrays, byte strings, numbers, booleans and nil.
 */
export function messagePackProblem(bytes: Uint8Array, depthMax: number): string | undefined {
  /** The number of values remaining in each open array. */
  const open: number[] = [1]
  let offset = 0
  while (open.length > 0) {
    const remaining = open[open.length - 1] ?? 0
    if (remaining === 0) {
      open.pop()
      continue
    }
    open[open.length - 1] = remaining - 1
    if (offset >= bytes.length) return 'input is truncated inside a value'
    const head = headAt(bytes, offset)
    if (head === undefined) return `unsupported MessagePack type at byte ${offset}`
    offset += head.size
    if (offset > bytes.length) return 'input is truncated inside a value'
    if (head.items === undefined) continue
    if (head.items > bytes.length - offset) return 'array length exceeds the remaining input'
    if (open.length > depthMax) return 'arrays are nested too deeply'
    open.push(head.items)
  }
  return offset === bytes.length ? undefined : 'trailing bytes after the value'
}

interface Head {
  /** Size in bytes of the value or, for an array, of its header. */
  readonly size: number
  readonly items: number | undefined
}

function headAt(bytes: Uint8Array, offset: number): Head | undefined {
  const type = bytes[offset] ?? 0
  if (type <= 0x7f || type >= 0xe0) return { size: 1, items: undefined }
  if (type >= 0x90 && type <= 0x9f) return { size: 1, items: type & 0x0f }
  const size = fixedSizes.get(type)
  if (size !== undefined) return { size, items: undefined }
  const lengthSize = lengthSizes.get(type)
  if (lengthSize === undefined) return undefined
  if (offset + 1 + lengthSize > bytes.length) return { size: 1 + lengthSize, items: undefined }
  const length = lengthAt(bytes, offset + 1, lengthSize)
  if (type >= 0xdc) return { size: 1 + lengthSize, items: length }
  return { size: 1 + lengthSize + length, items: undefined }
}

function lengthAt(bytes: Uint8Array, offset: number, size: number): number {
  let length = 0
  for (let i = offset; i < offset + size; i++) length = length * 256 + (bytes[i] ?? 0)
  return length
}

/**
 * Encoded sizes of nil, booleans, float64 and integers up to 32 bits. Larger integers use float64.
 */
const fixedSizes = new Map([
  [0xc0, 1],
  [0xc2, 1],
  [0xc3, 1],
  [0xcb, 9],
  [0xcc, 2],
  [0xcd, 3],
  [0xce, 5],
  [0xd0, 2],
  [0xd1, 3],
  [0xd2, 5],
])

/** The size of the length prefix of each byte string and array type. */
const lengthSizes = new Map([
  [0xc4, 1],
  [0xc5, 2],
  [0xc6, 4],
  [0xdc, 2],
  [0xdd, 4],
])
