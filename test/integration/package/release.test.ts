// Tests the output of `npm run build`, installed as on a production host: the klamm command, and
// clusters started with it.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { globSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { execute, spawn, temporaryDirectory } from '@klamm/base/fixture'
import { beforeAll, expect, test } from 'vitest'
import { storePath } from '../../../packages/node/src/security/tls/testing/stores.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { buildTimeoutMs, installedCommand } from './installed.ts'

let directory: string
let command: string

beforeAll(async () => {
  directory = temporaryDirectory()
  command = await installedCommand()
}, buildTimeoutMs)

test('klamm --version prints a version number', async () => {
  expect((await klamm('--version')).trim()).toMatch(/^\d+\.\d+\.\d+$/)
})

test('the bundle removes #private fields on hot paths, but keeps them in the SCRAM code', () => {
  const code = globSync(join(dirname(command), '*.js')).map(path => readFileSync(path, 'utf8'))
  const withPrivate = code
    .flatMap(text => text.split(/^\/\/ (?=packages\/|node_modules\/)/m))
    .filter(part => part.includes('this.#'))
    .map(part => part.slice(0, part.indexOf('\n')))
  const busy = /^packages\/broker\/src\/(?:network|partition|replica|replication|storage)\//
  expect(withPrivate.filter(path => busy.test(path))).toEqual([])
  expect(withPrivate).toContain('packages/protocol/src/sasl/scram.ts')
})

test.each(['worker', 'process', 'inline'])(
  'the installed command runs a cluster in mode %s, produces and consumes',
  async mode => {
    const port = await freePorts(3)
    const data = join(directory, mode)
    const args = ['up', '--mode', mode, '--port', `${port}`, '--data', data]
    const cluster = spawn(process.execPath, [command, ...args], { stdio: 'ignore' })
    try {
      const brokers = ['--brokers', `127.0.0.1:${port}`]
      const settings = ['-p', '1', '-c', 'compression.type=lz4']
      await eventually(async () => {
        if (cluster.exitCode !== null) throw new Error(`klamm exited with ${cluster.exitCode}`)
        return await klamm(...brokers, 'topic', 'create', mode, ...settings).catch(() => undefined)
      }, 'creating a topic')
      const producer = execute(process.execPath, [command, ...brokers, 'produce', mode])
      producer.child.stdin?.end('first\nsecond\n')
      await producer
      const consume = ['consume', mode, '--from', 'start', '--exit']
      expect(await klamm(...brokers, ...consume)).toBe('first\nsecond\n')
    } finally {
      expect(await end(cluster)).toBe(0)
    }
  },
)

test('the bundle reads JKS and PKCS12 stores, in the broker and in the client', async () => {
  const port = await freePorts(4)
  const configs = [
    `listeners=SSL://127.0.0.1:${port}`,
    `ssl.keystore.location=${storePath('server.jks')}`,
    'ssl.keystore.password=store-secret',
    'ssl.key.password=key-secret',
  ]
  const place = ['--data', join(directory, 'tls'), '--metrics-port', `${port + 3}`]
  const args = ['up', ...place, ...configs.flatMap(each => ['-c', each])]
  const cluster = spawn(process.execPath, [command, ...args], { stdio: 'ignore' })
  try {
    const properties = join(directory, 'client.properties')
    const trust = `ssl.truststore.location=${storePath('server-legacy.p12')}`
    await writeFile(
      properties,
      `security.protocol=SSL\n${trust}\nssl.truststore.password=store-secret`,
    )
    const list = ['--brokers', `127.0.0.1:${port}`, '--command-config', properties, 'topic', 'ls']
    await eventually(async () => {
      if (cluster.exitCode !== null) throw new Error(`klamm exited with ${cluster.exitCode}`)
      return await klamm(...list).catch(() => undefined)
    }, 'listing topics over TLS')
  } finally {
    expect(await end(cluster)).toBe(0)
  }
})

async function klamm(...args: readonly string[]): Promise<string> {
  return (await execute(process.execPath, [command, ...args])).stdout
}

async function end(child: ChildProcess): Promise<number | null> {
  if (child.exitCode !== null) return child.exitCode
  const ended = once(child, 'exit')
  child.kill('SIGTERM')
  const [code] = await ended
  return code
}
