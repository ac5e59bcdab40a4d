// CRC-32C by table and by native code: finds the size below which the native call costs more than
// it saves, and the size from which folding is faster.

import { seededRandom } from '@klamm/base'
import { crc32c, crc32cByTable, crc32cNative } from '@klamm/protocol'
import type { Comparison } from './compare.ts'

const sizes = [32, 48, 64, 96, 128, 256, 1024, 6 * 1024, 16 * 1024, 1024 * 1024]

/**
 * Inputs start at many page offsets. Folding copies them, and on AMD's Zen 3 it is five times
 * slower at 31 of the 4,096 offsets: a single input at one of them would look like a regression.
 */
const [places, placeBytes] = [64, 64]

export function comparisons(): Comparison[] {
  return sizes.map(size => {
    const memory = seededRandom('crc').bytes(size + places * placeBytes)
    const inputs = Array.from({ length: places }, (_, i) => {
      return memory.subarray(i * placeBytes, i * placeBytes + size)
    })
    let turn = 0
    const next = (): Uint8Array => inputs[turn++ % places] as Uint8Array
    return {
      name: `checksum of ${size} bytes`,
      variants: [
        { name: 'table', run: () => crc32cByTable(next()) },
        { name: 'native', run: () => crc32cNative(next()) },
        { name: 'as the broker does', run: () => crc32c(next()) },
      ],
    }
  })
}
