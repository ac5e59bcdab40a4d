// Reads evicted places of a file in one way, and prints what that took. See volume.test.ts.

import { openSync, readSync } from 'node:fs'
import { loadGlibc } from '@klamm/base/glibc'

const [path = '', how, ...numbers] = process.argv.slice(2)
const [count = 0, bytes = 0] = numbers.map(Number)
const [randomAccess, willNeed, noWait] = [1, 3, 8]

const libc = loadGlibc()
if (libc === undefined) throw new Error('the model needs glibc')
const advise = libc.func('int posix_fadvise(int, long, long, int)')
const preadv2 = libc.func('long preadv2(int, void *, int, long, int)')
const addressOf = libc.func('uint64_t memmove(void *, uint64_t, size_t)')

const file = openSync(path, 'r')
const target = Buffer.allocUnsafeSlow(bytes)
const vector = BigUint64Array.of(BigInt(addressOf(target, 0, 0) as number), BigInt(bytes))
const places = Array.from({ length: count }, (_, i) => 2 * i * bytes)
const isThere = (at: number): boolean => Number(preadv2(file, vector, 1, at, noWait)) === bytes
advise(file, 0, 0, randomAccess)

const startMs = performance.now()
for (const at of places) {
  if (how === 'attempts') isThere(at)
  else advise(file, at, bytes, willNeed)
}
for (const at of places) {
  if (how === 'advice and attempts') while (!isThere(at));
  // Some kernels read nothing for an attempt.
  else if (how === 'attempts') readSync(file, target, 0, bytes, at)
  else readSync(file, target, 0, 1, at + bytes - 1)
}
console.log(JSON.stringify({ ms: performance.now() - startMs, areAllThere: places.every(isThere) }))
