// What an engine learns about its device: the usage, and the kind of file system.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { type StorageEngine, silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test, vi } from 'vitest'
import { openLmdbEngine } from './lmdb-engine.ts'

function withListingError<T>(code: string, run: () => T): T {
  const spy = vi.spyOn(fs, 'readdirSync').mockImplementation(() => {
    throw Object.assign(new Error(code), { code })
  })
  syncBuiltinESMExports()
  try {
    return run()
  } finally {
    spy.mockRestore()
    syncBuiltinESMExports()
  }
}

test('without free file descriptors, the usage is the last one measured', async () => {
  const directory = temporaryDirectory()
  const engine = openLmdbEngine({ directory: directory, durability: 'os' })
  try {
    await engine.open('a')
    const { usedBytes } = engine.usage()
    expect(usedBytes).toBeGreaterThan(0)
    expect(withListingError('EMFILE', () => engine.usage())).toMatchObject({ usedBytes })
    expect(() => withListingError('EIO', () => engine.usage())).toThrow('EIO')
  } finally {
    await engine.close()
  }
})

test('the usage of the device includes the files of other programs', async () => {
  const directory = temporaryDirectory()
  const engine: StorageEngine = openLmdbEngine({ directory: directory, durability: 'os' })
  const stats = { ...fs.statfsSync(directory), bsize: 1e9, blocks: 105, bfree: 81, bavail: 76 }
  const spy = vi.spyOn(fs, 'statfsSync').mockReturnValue(stats)
  syncBuiltinESMExports()
  try {
    expect(engine.usage()).toEqual({ freeBytes: 76e9, deviceUsedBytes: 24e9, usedBytes: 0 })
  } finally {
    spy.mockRestore()
    syncBuiltinESMExports()
    await engine.close()
  }
})

test.runIf(process.platform === 'linux').each([
  ['NFS', 0x6969, 'fsync', ['NFS']],
  ['SMB', 0xff534d42, 'os', ['SMB']],
  ['ext4', 0xef53, 'fsync', []],
  ['NFS', 0x6969, 'memory', []],
] as const)('warns of network file systems: %s (%i), %s', async (_, type, durability, warned) => {
  const directory = temporaryDirectory()
  const stats = { ...fs.statfsSync(directory), type }
  const spy = vi.spyOn(fs, 'statfsSync').mockReturnValue(stats)
  syncBuiltinESMExports()
  const warn = vi.fn()
  try {
    const log = { ...silentLogger, warn }
    await openLmdbEngine({ directory: directory, durability, log }).close()
    expect(warn.mock.calls.map(([, fields]) => fields.fileSystem)).toEqual(warned)
  } finally {
    spy.mockRestore()
    syncBuiltinESMExports()
  }
})
