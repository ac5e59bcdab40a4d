import { readFileSync } from 'node:fs'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test } from 'vitest'
import { openLmdbEngine } from './lmdb-engine.ts'

const mebibyte = 1024 * 1024

/** The resident pages of the files below `directory`, in MiB. */
function mappedMiB(directory: string): number {
  const mappings = readFileSync('/proc/self/smaps', 'utf8').split(/\n(?=[\da-f]+-[\da-f]+ )/)
  const sizes = mappings
    .filter(text => text.includes(directory))
    .map(text => /\nRss: +(\d+)/.exec(text))
  return sizes.reduce((sum, match) => sum + Number(match?.[1]), 0) / 1024
}

async function expectUnmapped(): Promise<void> {
  const directory = temporaryDirectory()
  const engine = await openLmdbEngine({ directory, durability: 'os', log: silentLogger })
  onTestFinished(async () => {
    await engine.close()
  })
  const segment = engine.open('segment', { appendOnly: true, expectedBytes: 128 * mebibyte })
  const value = new Uint8Array(mebibyte)
  const keys = Array.from({ length: 80 }, (_, i) => Uint8Array.of(i))
  for (const key of keys) await segment.commit([{ key, value: value.fill(key[0] ?? 0) }])
  await segment.sync()
  for (const key of keys) {
    expect(segment.copy(key, 0, value)).toBe(true)
    expect(value.at(-1)).toBe(key[0])
  }
  await expect.poll(() => mappedMiB(directory)).toBeLessThan(40)
  await segment.commit([{ key: Uint8Array.of(80), value }])
  expect(segment.get(Uint8Array.of(80))).toHaveLength(mebibyte)
}

const onLinux = test.runIf(process.platform === 'linux')

onLinux('pages that were read do not stay mapped', expectUnmapped)
