// Where `klamm up` writes the brokers' logs.

import { once } from 'node:events'
import { spawn } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { expect, onTestFinished, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { bundledCommand } from '../package/bundled.ts'

test('klamm up logs to standard output, and keeps running when that pipe is closed', async () => {
  const options = '--mode inline --zones 1 --durability memory --port 0 --metrics-port 0'
  const up = spawn(process.execPath, [
    bundledCommand,
    'up',
    '--log-level',
    'debug',
    ...options.split(' '),
  ])
  onTestFinished(async () => {
    if (up.kill()) await once(up, 'close')
  })
  let [out, err] = ['', '']
  up.stdout.on('data', chunk => {
    out += chunk
  })
  up.stderr.on('data', chunk => {
    err += chunk
  })
  const brokers = await eventually(
    async () => /^ready: bootstrap servers (\S+)\n/m.exec(out)?.[1],
    () => `klamm up: ${out}${err}`,
  )
  const registered = /^{"level":"info","time":\d+,"broker":1,.*"message":"registered"}$/m
  await eventually(async () => registered.exec(out)?.[0], 'a log line on standard output')
  expect(err).not.toContain('"level"')

  await once(up.stdout.destroy(), 'close')
  for (const topic of ['a', 'b', 'c']) {
    await using admin = new Kafka({ brokers }).admin()
    await admin.createTopics({ topics: [{ topic }] }, { signal: AbortSignal.timeout(20_000) })
  }
  expect(up.exitCode).toBeNull()
})
