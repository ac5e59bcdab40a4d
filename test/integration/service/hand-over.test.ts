// An instance is stopped before its successor has the data. `chaos:deploys` has whole deploys.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { join } from 'node:path'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { inAnHour } from '../first-deploy.ts'
import { freePorts } from '../free-ports.ts'
import { bundledCommand } from '../package/bundled.ts'

const service = `
  const { startBroker } = require('node:module').createRequire(${JSON.stringify(bundledCommand)})('klamm')
  startBroker().then(broker => process.on('SIGTERM', () => broker.close({ timeoutMs: 0 })))`

test.each([
  ['klamm broker', 1, [bundledCommand, 'broker', '--hand-over-timeout', '1s']],
  ['a program that calls close()', 75, ['--eval', service]],
])('%s logs an error and exits with %i if it has the last copy', async (_, expected, args) => {
  const directory = temporaryDirectory()
  const port = await freePorts(3)
  const addresses = [0, 1].map(i => `127.0.0.1:${port + i}`)
  const env = {
    KLAMM_BROKER_JOIN: addresses.join(),
    KLAMM_BROKER_PEERS_SECRET: 'the secret of the instances in this test',
  }
  const envOf = (i: number) => ({
    ...env,
    KLAMM_BROKER_EXPECT: '1',
    KLAMM_BROKER_BOOTSTRAP: inAnHour(),
    KLAMM_BROKER_DATA_DIRECTORY: join(directory, `${i}`),
    KLAMM_BROKER_PEERS_LISTEN: addresses[i],
    KLAMM_BROKER_CONFIG_KLAMM_AUTOPILOT_COPY_BYTES_PER_SECOND: '1024',
  })
  const metrics = { KLAMM_BROKER_METRICS: `127.0.0.1:${port + 2}` }
  const old = spawn(process.execPath, args, { env: { ...process.env, ...envOf(0), ...metrics } })
  let output = ''
  for (const stream of [old.stdout, old.stderr]) {
    stream.on('data', text => {
      output += text
    })
  }
  {
    await using writer = await startBroker({ env, logLevel: 'silent' })
    await writer.ready()
    const queue = await writer.client().queue('mail')
    for (let i = 0; i < 40; i++) await queue.add('large', randomBytes(300_000).toString('base64'))
  }

  await using successor = await startBroker({ env: envOf(1), mode: 'inline', logLevel: 'silent' })
  await successor.ready()
  await (await successor.client().queue('mail')).add('small', 'meanwhile')
  await eventually(async () => {
    const { isReady, reasons } = await successor.health()
    expect(isReady).toBe(false)
    return reasons.includes('it has yet to receive replicas or a vote') || undefined
  }, 'the successor says what it waits for')

  old.kill('SIGTERM')
  const [code] = await once(old, 'close')
  expect(output).toMatch(/"error".*stops with the last complete copy of .*mail-0/)
  expect(code).toBe(expected)
})
