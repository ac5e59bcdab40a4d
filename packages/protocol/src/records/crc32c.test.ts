import { seededRandom } from '@klamm/base'
import { expect, test, vi } from 'vitest'
import { crc32c, crc32cByTable, crc32cNative } from './crc32c.ts'
import { CrcFolder, maxFoldBytes, minFoldBytes } from './crc32c-fold.ts'

const vectors = [
  { name: 'the digits', bytes: new TextEncoder().encode('123456789'), crc: 0xe3069283 },
  // RFC 3720, appendix B.4.
  { name: '32 bytes of zeros', bytes: new Uint8Array(32), crc: 0x8a9136aa },
  { name: '32 bytes of ones', bytes: new Uint8Array(32).fill(0xff), crc: 0x62a8ab43 },
  { name: '0 to 31', bytes: Uint8Array.from({ length: 32 }, (_, i) => i), crc: 0x46dd794e },
  { name: 'nothing', bytes: new Uint8Array(0), crc: 0 },
]

for (const { name, bytes, crc } of vectors) {
  test(`the checksum of ${name} is the published one`, () => {
    expect(crc32c(bytes)).toBe(crc)
    expect(crc32cByTable(bytes)).toBe(crc)
  })
}

test('crc32c() matches the table version on views of every length below 600 bytes', () => {
  const bytes = seededRandom('crc32c').bytes(1000)
  for (let length = 0; length < 600; length++) {
    const view = bytes.subarray(7, 7 + length)
    expect(crc32c(view)).toBe(crc32cByTable(view))
  }
})

test('a checksum chained over two chunks equals the checksum of the whole', () => {
  const random = seededRandom('chunks')
  for (let round = 0; round < 50; round++) {
    const bytes = random.bytes(random.below(300))
    const cut = random.below(bytes.length + 1)
    const chained = crc32c(bytes.subarray(cut), crc32c(bytes.subarray(0, cut)))
    expect(chained).toBe(crc32cByTable(bytes))
  }
})

test('fold() returns a short buffer with the same checksum, regardless of earlier calls', () => {
  const random = seededRandom('fold')
  const bytes = random.bytes(maxFoldBytes + 7)
  const folder = CrcFolder.open() ?? expect.fail('WebAssembly must be available')
  for (let more = 0; more < 1_000; more++) {
    for (const length of [minFoldBytes + more, maxFoldBytes - more]) {
      const [input, previous] = [bytes.subarray(7, 7 + length), random.below(2 ** 32)]
      const folded = folder.fold(input, previous)
      expect(folded.length).toBeLessThan(minFoldBytes)
      expect(crc32cByTable(folded, 0xffff_ffff)).toBe(crc32cNative(input, previous))
    }
  }
})

test('the checksum of input too long for a single fold matches the native library’s', () => {
  const random = seededRandom('long')
  const bytes = random.bytes(4 * maxFoldBytes)
  const edges = [1, 2].flatMap(count => [-1, 0, 1].map(more => count * maxFoldBytes + more))
  const others = Array.from({ length: 500 }, () => random.below(bytes.length))
  for (const length of [...edges, ...others]) {
    const [input, previous] = [bytes.subarray(0, length), random.below(2 ** 32)]
    expect(crc32c(input, previous)).toBe(crc32cNative(input, previous))
  }
})

test('folding is unavailable without WebAssembly', ({ onTestFinished }) => {
  onTestFinished(() => void vi.unstubAllGlobals())
  vi.stubGlobal('WebAssembly', undefined)
  expect(CrcFolder.open()).toBeUndefined()
})
