// Tests that the klamm command reads files in the encodings and line endings of Windows editors.

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { expect, onTestFinished, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { klamm } from '../klamm-command.ts'
import { bundledCommand } from '../package/bundled.ts'

const directory = temporaryDirectory()

function file(name: string, text: string, encoding: BufferEncoding): string {
  const path = join(directory, name)
  writeFileSync(path, text.replaceAll('\n', '\r\n'), encoding)
  return path
}

test('the first user after a comment is the super user, and every user can authenticate', async () => {
  const users = file('users.txt', '\uFEFF# name:password\n\nalice:a secret\nbob: Müller \n', 'utf8')
  const options = '--mode inline --zones 1 --durability memory --port 0 --metrics-port 0'
  const up = spawn(process.execPath, [
    bundledCommand,
    'up',
    '--users',
    users,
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
  const adminOf = (username: string, password: string) =>
    new Kafka({ brokers, sasl: { mechanism: 'scram-sha-512', username, password } }).admin()

  await using alice = adminOf('alice', 'a secret')
  expect((await alice.describeScramUsers()).map(({ user }) => user).sort()).toEqual([
    'alice',
    'bob',
  ])
  await using bob = adminOf('bob', 'Müller')
  await expect(bob.describeScramUsers()).rejects.toMatchObject({
    code: 'CLUSTER_AUTHORIZATION_FAILED',
  })
  expect(err).toBe(`klamm: warning: ${users}: line 4: spaces around the password are ignored\n`)

  const login = 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n'
  const config = file(
    'alice.properties',
    `${login}sasl.username=alice\nsasl.password=a secret\n`,
    'utf8',
  )
  const args = ['user', 'create', 'carol', '-b', brokers, '--command-config', config]
  const create = spawn(process.execPath, [bundledCommand, ...args])
  create.stdin.end(Buffer.from('\uFEFFsécret\r\n', 'utf16le'))
  expect(await once(create, 'close')).toEqual([0, null])
  await using carol = adminOf('carol', 'sécret')
  expect(await carol.listTopics()).toEqual([])
})

test('a cluster.yaml in UTF-16 is read, and one in Latin-1 is rejected', async () => {
  const text = `# für das Labor
name: lab
network: { subnets: { a: 127.0.1.0/24 } }
storage: { size: 10 GB }
topics: [{ name: orders }]
`
  const plan = (path: string) => klamm('provision', 'plan', '-f', path, '--home', directory)
  expect(await plan(file('cluster.yaml', `\uFEFF${text}`, 'utf16le'))).toEqual({
    code: 0,
    out: expect.stringContaining('orders'),
    err: '',
  })
  const path = file('cluster.yaml', text, 'latin1')
  expect(await plan(path)).toMatchObject({
    code: 1,
    err: `klamm: ${path}: line 1 is not valid UTF-8; save it as UTF-8\n`,
  })
})

test('reports a broker config error in one line, with the path but not the password', async () => {
  const path = file('broker.yaml', 'users:\n  - name: alice\n\tpassword: hunter2\n', 'utf8')
  expect(await klamm('broker', '--config', path)).toEqual({
    code: 1,
    out: '',
    err: `klamm: ${path}: line 3, column 1: YAML does not allow tabs for indentation; use spaces\n`,
  })
})

test('a tls section without a key store is an error, not a crash', async () => {
  const path = file('tls.yaml', 'name: lab\naccess: { tls: { truststore: ca.pem } }\n', 'utf8')
  const { code, err } = await klamm('provision', 'plan', '-f', path, '--home', directory)
  expect({ code, err }).toEqual({
    code: 1,
    err: expect.stringContaining('access.tls.keystore is required'),
  })
})
