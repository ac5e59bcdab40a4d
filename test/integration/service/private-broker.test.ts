// A broker that was given no peers serves only those who can read its data directory.

import { spawnSync } from 'node:child_process'
import { chmodSync, cpSync, mkdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import type * as Cluster from '@klamm/cluster'
import { peerPortOf } from '@klamm/cluster/internal/service/sharing/owner-address'
import { expect, onTestFinished, test } from 'vitest'
import { bundledApplication, bundledCommand, requireBundled } from '../package/bundled.ts'

const { startBroker } = requireBundled('klamm') as typeof Cluster
const root = temporaryDirectory()
chmodSync(root, 0o755)
const refusal = 'private to the processes that share its data directory'

/** Starts a broker with a queue, in a directory that was open to all users. */
async function start(name: string, options: Cluster.BrokerOptions = {}) {
  const dataDirectory = join(root, name)
  mkdirSync(dataDirectory)
  chmodSync(dataDirectory, 0o755)
  const broker = await startBroker({ dataDirectory, logLevel: 'silent', ...options })
  onTestFinished(() => broker.close())
  await broker.client().queue('mail')
  return { broker, dataDirectory, ...(await peerPortOf(dataDirectory, 30_000)) }
}

function list(...args: string[]): Promise<{ stdout: string }> {
  return execute(process.execPath, [bundledCommand, 'queue', 'ls', ...args])
}

async function queuesAt(address: string): Promise<readonly string[]> {
  await using instance = await startBroker({ join: address, logLevel: 'silent' })
  await instance.ready()
  return await instance.client().listQueues()
}

test('the directory gives access, and the port alone does not', async () => {
  const { dataDirectory, address } = await start('own')
  await expect(queuesAt(address)).rejects.toThrow(refusal)
  await expect(list('-b', address)).rejects.toThrow(refusal)
  expect((await list('--data-directory', dataDirectory)).stdout).toContain('mail')
  expect(statSync(dataDirectory).mode & 0o777).toBe(0o750)
  expect(statSync(join(dataDirectory, '.klamm.owner')).mode & 0o777).toBe(0o600)
})

test("another cluster's secret in the environment does not lock out the directory's owner", async () => {
  const { dataDirectory } = await start('other-secret')
  const args = [bundledCommand, 'queue', 'ls', '--data-directory', dataDirectory]
  const env = { ...process.env, KLAMM_PEERS_SECRET: 'x'.repeat(32) }
  expect((await execute(process.execPath, args, { env })).stdout).toContain('mail')
})

test('allowUnauthenticated opens the port', async () => {
  const { address } = await start('open', { allowUnauthenticated: true })
  expect(await queuesAt(address)).toEqual(['mail'])
})

test('another user is refused', async ({ skip }) => {
  skip(process.getuid?.() !== 0, 'only root can start a process as another user')
  const nobody = { uid: 65_534, gid: 65_534, cwd: root, env: { NODE_DISABLE_COMPILE_CACHE: '1' } }
  const probe = spawnSync(
    process.execPath,
    ['-e', `fs.accessSync(process.argv[1])`, import.meta.filename],
    nobody,
  )
  skip(probe.status !== 0, 'the user nobody cannot run Node.js in this checkout')
  cpSync(join(bundledApplication, 'node_modules'), join(root, 'node_modules'), { recursive: true })
  const { dataDirectory, address } = await start('other')
  const asNobody = (...args: string[]) =>
    execute(process.execPath, ['node_modules/klamm/klamm.js', 'queue', 'ls', ...args], nobody)
  await expect(asNobody('-b', address)).rejects.toThrow(refusal)
  await expect(asNobody('--data-directory', dataDirectory)).rejects.toThrow(
    'that this user can reach',
  )
  await expect(execute('/bin/ls', [dataDirectory], nobody)).rejects.toThrow('Permission denied')
})
