// Encodes integers from 0 to 2^53 as seven-byte strings that sort in numeric order.

export const packedLength = 7

export function pack(...numbers: readonly number[]): string {
  const bytes: number[] = []
  for (const number of numbers) {
    const high = Math.floor(number / 2 ** 32)
    const low = number >>> 0
    bytes.push(high >>> 16, (high >>> 8) & 0xff, high & 0xff)
    bytes.push(low >>> 24, (low >>> 16) & 0xff, (low >>> 8) & 0xff, low & 0xff)
  }
  return String.fromCharCode(...bytes)
}

/**
 * Decodes one of the consecutive seven-byte integers that begin at character `start` of `text`.
 * `index` selects the integer, counting from 0.
 */
export function unpack(text: string, index: number, start = 0): number {
  const at = start + index * packedLength
  let number = 0
  for (let i = 0; i < packedLength; i++) number = number * 256 + text.charCodeAt(at + i)
  return number
}
