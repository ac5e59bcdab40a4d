// The compression codecs that are native modules. Each is loaded on first use, so a process does
// not pay for codecs it never uses.

import { createRequire } from 'node:module'

type Lz4 = typeof import('lz4-napi')
type Snappy = typeof import('snappy')

const load = createRequire(import.meta.url)
let loadedLz4: Lz4 | undefined
let loadedSnappy: Snappy | undefined

export function lz4(): Lz4 {
  loadedLz4 ??= load('lz4-napi') as Lz4
  return loadedLz4
}

export function snappy(): Snappy {
  loadedSnappy ??= load('snappy') as Snappy
  return loadedSnappy
}
