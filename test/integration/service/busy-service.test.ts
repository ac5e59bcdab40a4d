// Embedded brokers and their clients work while the application blocks libuv's thread pool, also
// on hosts with only one IP version. Whatever waited for the pool would wait forever.

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { bundledApplication as application } from '../package/bundled.ts'
import type { BusyService } from './busy-service.ts'

const instanceSteps = ['ready', 'job: 42', 'sent after one has left', 'closed']
const unshare = ['--net', '--mount', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])]
const hasNamespaces =
  spawnSync('unshare', [...unshare, 'ip', 'address', 'add', 'fd00::1', 'dev', 'lo']).status === 0

async function stepsOf(service: Omit<BusyService, 'application'>, prefix: string[] = []) {
  const program = join(import.meta.dirname, 'busy-service.ts')
  const given = JSON.stringify({ ...service, application })
  const [command = '', ...args] = [...prefix, process.execPath, program, given]
  const env = { ...process.env, TMPDIR: service.directory }
  const child = spawn(command, args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
  return (await text(child.stdout)).trim().split('\n')
}

test('instances in worker threads start, run a job, lose one of them and close', async () => {
  const port = await freePorts(3)
  const voters = [0, 1, 2].map(id => `localhost:${port + id}`)
  expect(await stepsOf({ directory: temporaryDirectory(), voters, mode: 'worker' })).toEqual(
    instanceSteps,
  )
})

test.runIf(hasNamespaces).each([
  ['IPv6', 'ip address del 127.0.0.1/8 dev lo', 'fd00::1', '[fd00::1]'],
  ['IPv4', 'echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6', '10.1.1.1', '10.1.1.1'],
])('instances with DNS names form a cluster on a host with only %s', async (_, limit, ip, host) => {
  const directory = temporaryDirectory()
  writeFileSync(join(directory, 'hosts'), `${ip} orders-0 orders-1\n`)
  const prepare = [
    'ip link set lo up',
    limit,
    `ip address add ${ip} dev lo`,
    `mount --bind ${directory}/hosts /etc/hosts`,
    'exec "$@"',
  ]
  const prefix = ['unshare', ...unshare, 'sh', '-c', prepare.join(' && '), 'sh']
  const voters = ['orders-0:9190', 'orders-1:9191', `${host}:9192`]
  const service = { directory, voters, mode: 'inline', durability: 'os' } as const
  expect(await stepsOf(service, prefix)).toEqual(instanceSteps)
})

test.each([{ mode: 'inline', durability: 'fsync' }, { mode: 'worker' }] as const)(
  'a cluster with %o accepts every kind of login and of compression',
  async how => {
    const directory = temporaryDirectory()
    const { publicKey, privateKey } = await generateKeyPair('ES256')
    const jwks = join(directory, 'jwks.json')
    writeFileSync(jwks, JSON.stringify({ keys: [await exportJWK(publicKey)] }))
    const token = await new SignJWT({ sub: 'alice', iss: 'issuer', aud: 'klamm' })
      .setProtectedHeader({ alg: 'ES256' })
      .setExpirationTime('1h')
      .sign(privateKey)
    const config = {
      listeners: 'SASL_PLAINTEXT://localhost:0',
      'super.users': 'User:alice',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512,PLAIN,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
      'sasl.oauthbearer.expected.issuer': 'issuer',
      'sasl.oauthbearer.expected.audience': 'klamm',
    }
    const steps = await stepsOf({ directory, config, token, ...how })
    expect(steps).toEqual(['ready', 'scram-sha-512', 'plain', 'oauthbearer', 'closed'])
  },
)
