// Tests a rolling upgrade of a provisioned cluster while a producer is writing. An upgrade to a
// version whose brokers cannot start must leave the cluster unchanged.

import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import type * as Provision from 'klamm/provision'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { bundledApplication, requireBundled } from '../package/bundled.ts'

const sendPauseMs = 20
const { ProvisionedCluster, parseProvision } = requireBundled('klamm/provision') as typeof Provision

/**
 * Copies the bundle, because the same code at another path counts as a different version. Returns
 * the directory of the package.
 */
function copyTo(place: string): string {
  const modules = join(place, 'node_modules')
  cpSync(join(bundledApplication, 'node_modules'), modules, { recursive: true })
  return join(modules, 'klamm')
}

test('a rolling upgrade restarts each broker, and rolls back if the new version cannot start', async () => {
  const home = temporaryDirectory()
  const port = await freePorts(1)
  const text = `
name: lab
network: { subnets: { zone-a: 127.0.1.0/24, zone-b: 127.0.2.0/24, zone-c: 127.0.3.0/24 } }
storage: { size: 1GiB }
access: { listeners: [{ protocol: PLAINTEXT, port: ${port} }] }
topics: [{ name: orders, partitions: 3 }]`
  const cluster = new ProvisionedCluster(home, 'lab')
  await using stack = new AsyncDisposableStack()
  stack.defer(() => cluster.destroy())
  await cluster.apply(parseProvision(text))
  const before = await cluster.status()

  const copy = copyTo(home)
  writeFileSync(join(home, 'cluster.yaml'), text)
  const apply = () => {
    const options = ['--home', home, '-f', join(home, 'cluster.yaml'), '--format', 'json']
    const command = [join(copy, 'klamm.js'), 'provision', 'apply', ...options]
    return execute(process.execPath, command)
  }

  const producer = stack.use(new Kafka({ brokers: `127.0.1.1:${port}` }).producer())
  let sent = 0
  let isOver = false
  const writing = (async () => {
    for (; !isOver; sent++) {
      await producer.send({ topic: 'orders', messages: [{ value: `${sent}` }] })
      await sleep(sendPauseMs)
    }
  })()

  const main = join(copy, 'process-main.js')
  const working = readFileSync(main)
  appendFileSync(main, `\nthrow new Error('it has started, and that is all')\n`)
  await expect(apply()).rejects.toThrow('the broker process exited')
  const between = await cluster.status()
  expect(between).toMatchObject({ state: 'ACTIVE', brokers: before?.brokers })

  writeFileSync(main, working)
  await apply()
  const after = await cluster.status()
  expect(after).toMatchObject({ state: 'ACTIVE', brokers: before?.brokers })
  const last = after?.operations.at(-1)
  const change = `version ${before?.version} → ${after?.version}`
  expect(last?.steps.map(({ what }) => what)).toEqual(
    [1, 2, 3].map(id => `broker ${id} restarts: ${change}`),
  )
  expect(last).toMatchObject({ state: 'done', version: after?.version })

  isOver = true
  await writing
  await using admin = new Kafka({ brokers: `127.0.1.1:${port}` }).admin()
  const ends = await admin.fetchTopicOffsets('orders')
  expect(ends.reduce((sum, { high }) => sum + Number(high), 0)).toBe(sent)
})
