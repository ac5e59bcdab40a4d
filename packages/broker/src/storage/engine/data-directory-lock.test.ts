// A thread holds the lock on a data directory. The lock is released however that thread exits.

import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { afterEach, expect, test } from 'vitest'
import { DataDirectory } from './data-directory.ts'
import { DiskThreads } from './disk-threads.ts'

const disk = new DiskThreads('memory', silentLogger)
const workers: Worker[] = []

afterEach(async () => {
  await Promise.all(workers.splice(0).map(worker => worker.terminate()))
})

const source = `
  const { parentPort, workerData } = require('node:worker_threads')
  import(workerData.module).then(({ DataDirectory }) => {
    new DataDirectory(workerData.path, 'fsync')
    parentPort.on('message', () => undefined).postMessage('held')
  })
`

/** Starts a thread that holds the lock on the directory until the thread exits. */
async function holder(path: string): Promise<Worker> {
  const module = new URL('./data-directory.ts', import.meta.url).href
  const worker = new Worker(source, { eval: true, workerData: { module, path } })
  workers.push(worker)
  await once(worker, 'message')
  return worker
}

test('fails to open a directory that another thread holds, and leaves the lock intact', async () => {
  const path = temporaryDirectory()
  const worker = await holder(path)
  for (let attempt = 0; attempt < 2; attempt++) {
    expect(() => new DataDirectory(path, 'fsync', disk)).toThrow(
      `${path} is open in another thread`,
    )
  }
  await worker.terminate()
})

test('releases the lock of a thread that was terminated', async () => {
  const path = temporaryDirectory()
  const worker = await holder(path)
  await worker.terminate()
  const directory = new DataDirectory(path, 'fsync', disk)
  expect(() => new DataDirectory(path, 'fsync', disk)).toThrow('is open in this thread')
  await directory.close(true)
})
