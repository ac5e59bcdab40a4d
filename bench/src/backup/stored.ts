// Measures work on a finished backup.

import { mkdirSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { ObjectStore } from '@klamm/base/env'
import { layoutOf, listBackup, RestorePoint } from '@klamm/broker/restore'
import { restoreDirectory } from '../../../packages/node/src/objects/restore-directory.ts'

const { signal } = new AbortController()
const dataFolder = 'original/data/'
const concurrentDownloads = 4
const repeats = 50

export async function dataKeys(store: ObjectStore): Promise<string[]> {
  return (await Array.fromAsync(store.list(dataFolder, signal))).flat()
}

/** Copies the data objects into flushed files. */
export async function downloadSeconds(store: ObjectStore, path: string): Promise<number> {
  const startMs = performance.now()
  mkdirSync(path)
  const names = (await dataKeys(store)).values()
  const download = async (): Promise<void> => {
    for (const name of names) {
      const bytes = await store.get(dataFolder + name, undefined, signal)
      await writeFile(join(path, name), bytes, { flush: true })
    }
  }
  await Promise.all(Array.from({ length: concurrentDownloads }, download))
  return (performance.now() - startMs) / 1_000
}

export async function restoreSeconds(store: ObjectStore, path: string): Promise<number> {
  const startMs = performance.now()
  const point = await RestorePoint.open(store, {}, signal)
  const brokers = layoutOf(point.image, {})
  await restoreDirectory(point, { path, brokers, onProgress: () => {} }, signal)
  return (performance.now() - startMs) / 1_000
}

export async function listMs(store: ObjectStore): Promise<number> {
  const startMs = performance.now()
  for (let i = 0; i < repeats; i++) await listBackup(store, signal)
  return (performance.now() - startMs) / repeats
}

/** The heap that the catalogue and the metadata of the newest point take. */
export async function openedKiB(store: ObjectStore): Promise<number> {
  const before = liveHeapBytes()
  const points: RestorePoint[] = []
  while (points.length < repeats) points.push(await RestorePoint.open(store, {}, signal))
  return (liveHeapBytes() - before) / points.length / 1_024
}

function liveHeapBytes(): number {
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  return getHeapStatistics().used_heap_size
}
