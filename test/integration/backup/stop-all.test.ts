// The instances of a service all close, and their disks go.

import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { folderUrl } from './folder-url.ts'

test('three instances that close together leave a point with the last job', async () => {
  const root = temporaryDirectory()
  const backup = { url: folderUrl(root, 'backup'), intervalMs: 3_600_000 }
  const common = { mode: 'inline', logLevel: 'silent', env: {}, backup } as const
  const port = await freePorts(3)
  const addresses = [0, 1, 2].map(index => `127.0.0.1:${port + index}`)
  await using stack = new AsyncDisposableStack()
  const brokers = await Promise.all(
    addresses.map(async (listen, index) => {
      const own = { dataDirectory: join(root, `${index}`), peers: { listen } }
      return stack.use(await startBroker({ ...common, ...own, join: addresses, expect: 3 }))
    }),
  )
  await Promise.all(brokers.map(each => each.ready()))
  await (await brokers[0]?.client().queue('mail'))?.add('send', 1, { jobId: 'last' })
  await Promise.all(brokers.map(each => each.close()))

  const dataDirectory = join(root, 'restored')
  const restoring = await klamm('restore', backup.url, '--data', dataDirectory, '--zones', '1')
  expect(restoring.code).toBe(0)
  await using restored = await startBroker({ ...common, dataDirectory })
  await restored.ready()
  expect(await (await restored.client().queue('mail')).getJob('last')).toBeDefined()
})
