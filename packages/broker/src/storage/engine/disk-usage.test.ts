// What an engine learns about its device: the usage, and the kind of file system.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { type StorageEngine, silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test, vi } from 'vitest'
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

function mount(directory: string, type: number): void {
  const stats = { ...fs.statfsSync(directory), type }
  const spy = vi.spyOn(fs, 'statfsSync').mockReturnValue(stats)
  syncBuiltinESMExports()
  onTestFinished(() => {
    spy.mockRestore()
    syncBuiltinESMExports()
  })
}

test.runIf(process.platform === 'linux').each([
  ['NFS', 0x6969],
  ['SMB', 0xff534d42],
])('refuses a new data directory on %s', (name, type) => {
  const directory = temporaryDirectory()
  mount(directory, type)
  expect(() => openLmdbEngine({ directory, durability: 'fsync' })).toThrow(
    new RegExp(`is on ${name},.*a local disk or a block volume`),
  )
  expect(fs.readdirSync(directory)).toEqual([])
})

test.runIf(process.platform === 'linux').each([
  ['NFS', 0x6969, 'fsync', 'used', ['NFS']],
  ['SMB', 0xff534d42, 'os', 'used', ['SMB']],
  ['9P', 0x01021997, 'fsync', 'new', ['9P']],
  ['ext4', 0xef53, 'fsync', 'new', []],
  ['NFS', 0x6969, 'memory', 'new', []],
] as const)(
  'warns of network file systems: %s (%i), %s, %s',
  async (_, type, durability, age, warned) => {
    const directory = temporaryDirectory()
    if (age === 'used') {
      const engine = openLmdbEngine({ directory, durability })
      await engine.open('a')
      await engine.close()
    }
    mount(directory, type)
    const warn = vi.fn()
    await openLmdbEngine({ directory, durability, log: { ...silentLogger, warn } }).close()
    expect(warn.mock.calls.map(([, fields]) => fields.fileSystem)).toEqual(warned)
  },
)
