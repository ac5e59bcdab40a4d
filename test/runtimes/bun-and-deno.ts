// The installed package on Bun and on Deno.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { cpSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { scopedDirectory } from '@klamm/base/fixture'
import { startCluster } from '@klamm/cluster'
import { freePorts } from '../integration/free-ports.ts'
import { visitConsole } from '../integration/package/console-visit.ts'
import { installedApplication, tool } from '../integration/package/installed.ts'
import { consoleToken, order, Program } from './program.ts'

async function workplace() {
  const directory = scopedDirectory(await installedApplication())
  cpSync(join(import.meta.dirname, 'app'), directory.path, { recursive: true })
  return directory
}

export async function onBun(version: string): Promise<void> {
  const arch = process.arch === 'arm64' ? 'aarch64' : process.arch
  const bun = join(await tool(`@oven/bun-${process.platform}-${arch}`, version), 'bin', 'bun')
  using directory = await workplace()
  await useClient(directory.path, [bun])
  for (const mode of ['inline', 'worker', 'process']) {
    const output = await new Program(directory.path, [bun, 'cluster.mjs', mode]).finish()
    assert.equal(output, '{"offsets":[0,1],"hasMetrics":true}\n')
  }
  await runBesideNode(directory.path, bun)
}

export async function onDeno(version: string): Promise<void> {
  const libc = process.platform === 'linux' ? '-glibc' : ''
  const root = await tool(`@deno/${process.platform}-${process.arch}${libc}`, version)
  const deno = [join(root, 'deno'), 'run', '--allow-all', '--no-lock', '--node-modules-dir=manual']
  using directory = await workplace()
  await useClient(directory.path, deno)
  const args = ['refused.mjs', `127.0.0.1:${await freePorts(1)}`]
  const lines = (await new Program(directory.path, [...deno, ...args]).finish()).trim().split('\n')
  assert.equal(lines.length, 3, lines.join('\n'))
  for (const line of lines) assert.match(line, /^ConfigError: .* needs Node\.js, or Bun .*: Deno /)
  assert.ok(!existsSync(join(directory.path, 'data')), 'a refused broker made its directory')
}

async function useClient(cwd: string, runtime: readonly string[]): Promise<void> {
  const config = {
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
  }
  const spec = { zones: 1, port: 0, mode: 'inline', logLevel: 'silent', config } as const
  await using cluster = await startCluster(spec)
  await cluster.ready()
  const args = ['client.mjs', `${cluster.bootstrapServers}`]
  const values = ['none', 'gzip', 'snappy', 'lz4', 'zstd', 'committed']
  const expected = { values, nested: 'ERR_INVALID_ARGUMENT', result: 42 }
  assert.equal(
    await new Program(cwd, [...runtime, ...args]).finish(),
    `${JSON.stringify(expected)}\n`,
  )
}

/** Two instances on Bun and one on Node form a cluster with a secret, and survive a kill. */
async function runBesideNode(cwd: string, bun: string): Promise<void> {
  const port = await freePorts(4)
  const addresses = [0, 1, 2].map(i => `127.0.0.1:${port + i}`)
  const shared = randomBytes(24).toString('base64')
  await using stack = new AsyncDisposableStack()
  const start = (runtime: string, i: number, secret = shared): Program => {
    const peers = { secret, listen: `127.0.0.1:${port + i}` }
    const options = { dataDirectory: `data-${i}`, join: addresses, expect: 3, peers }
    const logging = secret === shared ? {} : { logLevel: 'warn' }
    const json = JSON.stringify({ ...options, ...logging })
    return stack.use(new Program(cwd, [runtime, 'instance.mjs', json]))
  }
  const [first, second, onNode] = [start(bun, 0), start(bun, 1), start(process.execPath, 2)]
  const listening = /listening on (\S+)/
  const [url] = await Promise.all([first, second, onNode].map(each => each.printed(listening)))
  await order(`${url}`)
  await visitConsole(`${url}/admin/kafka`, consoleToken)
  const stranger = start(bun, 3, randomBytes(24).toString('base64'))
  await stranger.printed(/peers\.secret/)
  await stranger[Symbol.asyncDispose]()
  await second[Symbol.asyncDispose]()
  await order(`${url}`)
  const restarted = start(bun, 1)
  await order(await restarted.printed(listening))
  await Promise.all([first, restarted, onNode].map(each => each.finish()))
}
