import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { hasGlibc } from './glibc.ts'
import { trimAllocator } from './trim-allocator.ts'

test.each([
  ['/usr/lib/x86_64-linux-gnu/libc.so.6', true],
  ['/usr/lib/x86_64-linux-gnu/libc.so.6 (deleted)', true],
  ['/lib/aarch64-linux-gnu/libc-2.31.so', true],
  ['/lib/ld-musl-x86_64.so.1', false],
  ['/lib/libgcompat.so.0', false],
  ['/usr/lib/x86_64-linux-musl/libc.so', false],
])('a process that has mapped %s has glibc: %s', (file, expected) => {
  const maps = `7f00-7f01 r-xp 00000000 08:01 12 ${file}\n7f02-7f03 rw-p 00000000 00:00 0 [stack]\n`
  expect(hasGlibc(maps)).toBe(expected)
})

const isGlibc = process.platform === 'linux' && !existsSync('/etc/alpine-release')

test.runIf(isGlibc)('with glibc, free memory is returned', () => {
  expect(trimAllocator()).toBe(true)
})
