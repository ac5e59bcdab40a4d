// Reaching the registry of a broker that has just been started.

import { temporaryDirectory } from '@klamm/base/fixture'
import { type BrokerOptions, startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { requireBundled } from '../package/bundled.ts'
import { codeOf, restAt } from './rest.ts'

const root = temporaryDirectory()

const bundled = requireBundled('klamm') as { startBroker: typeof startBroker }

function start({ mode = 'inline', ...options }: BrokerOptions) {
  const dataDirectory = temporaryDirectory(root)
  const all = { mode, logLevel: 'error', dataDirectory, env: {}, ...options } as const
  return mode === 'inline' ? startBroker(all) : bundled.startBroker(all)
}

test.each(['inline', 'worker'] as const)('a broker in %s mode tells its free port', async mode => {
  await using broker = await start({ mode, schemaRegistry: { port: 0 } })
  await broker.ready()
  expect(broker.schemaRegistryUrls).toEqual([broker.schemaRegistryUrl])
  expect(codeOf(await restAt(broker.schemaRegistryUrl)('GET /subjects'))).toBe(200)
})

test('the URL with a fixed port is known before the broker is ready', async () => {
  const port = await freePorts(1)
  await using broker = await start({ schemaRegistry: { port } })
  expect(broker.schemaRegistryUrl).toBe(`http://127.0.0.1:${port}`)
})

test('a broker without a registry says how to get one', async () => {
  await using broker = await start({})
  expect(broker.schemaRegistryUrls).toEqual([])
  expect(() => broker.schemaRegistryUrl).toThrow('start it with schemaRegistry: true')
})
