// A broker on a small volume. The tests need the right to mount a tmpfs.

import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { mountSmallDisk } from '../small-disk.ts'
import { testCluster } from '../test-cluster.ts'

const probe = mountSmallDisk(1)
probe?.[Symbol.dispose]()
const onTmpfs = test.skipIf(probe === undefined)

onTmpfs('a volume that is too small gets a warning, and is used', async () => {
  using disk = mountSmallDisk(100)
  const spec = { zones: 1, dataDirectory: join(disk?.path ?? '', 'data') }
  const warn = vi.fn()
  const logger = { debug() {}, info() {}, warn, error() {} }
  await using cluster = await testCluster({ ...spec, logger, logLevel: 'warn' })
  expect(JSON.stringify(warn.mock.calls)).toContain(
    'it has 100 MiB, and a broker needs at least 400',
  )
  await (await cluster.client().queue('mail')).add('welcome', {})
})

onTmpfs('jobs that fill 500 MiB can finish, and then make room for new ones', async () => {
  using disk = mountSmallDisk(500)
  const dataDirectory = join(disk?.path ?? '', 'data')
  await using cluster = await testCluster({ zones: 1, dataDirectory, logLevel: 'silent' })
  const queue = await cluster.client().queue('mail', { sendTimeout: false })
  const data = randomBytes(7_500).toString('base64')
  const jobs = Array.from({ length: 200 }, () => ({ name: 'welcome', data }))
  const isFull = async () => /^klamm_disk_full\S* 1$/m.test(await cluster.metrics())
  let count = 0
  let adding: Promise<unknown> | undefined
  while (adding === undefined || !(await isFull())) {
    if (adding === undefined) {
      count += jobs.length
      adding = queue.addBulk(jobs).then(() => {
        adding = undefined
      })
    }
    await Promise.race([adding, new Promise(resolve => setTimeout(resolve, 100))])
  }
  expect(count * data.length).toBeGreaterThan(80e6)
  queue.worker(async () => {}, { concurrency: 200 })
  await adding
  await queue.waitUntilFinished((await queue.add('last', '')).id, { timeoutMs: 120_000 })
  expect(cluster.failures).toEqual([])
})
