// Tests what an operator sees when a broker reaches its open-file limit.

import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { startKlamm } from '../klamm-process.ts'

const hasPrlimit = spawnSync('prlimit', ['--version']).status === 0

test.runIf(hasPrlimit)('a broker that cannot create a segment names the remedy', async () => {
  const directory = temporaryDirectory()
  const port = await freePorts(2)
  const [clients, peers] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`]
  const settings = {
    id: 1,
    cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
    data: join(directory, 'data'),
    clients: { listen: clients },
    peers: { listen: peers },
    voters: { 1: peers },
    logLevel: 'silent',
    // A small volume has small segments.
    config: { 'log.dir.max.bytes': 64 * 1024 * 1024 },
  }
  const file = join(directory, 'broker.yaml')
  writeFileSync(file, JSON.stringify(settings))
  const { child, code, err } = startKlamm(['broker', '--config', file])
  await once(child.stdout, 'readable')
  const producer = new Kafka({ brokers: [clients] }).producer()
  try {
    const send = () => producer.send({ topic: 'a', messages: [{ value: Buffer.alloc(500_000) }] })
    await send()
    execFileSync('prlimit', ['--pid', `${child.pid}`, '--nofile=8:8'])
    while (child.exitCode === null) await Promise.race([send(), code])
  } finally {
    await producer.close({ timeoutMs: 0 })
  }
  expect(await code).toBe(1)
  expect(err().split('\n')).toEqual([
    expect.stringMatching(/^klamm: .*too many open files/i),
    expect.stringMatching(/^klamm: raise the open-file limit .*max\.connections$/),
    '',
  ])
})
