// Tests commands whose cluster is missing, does not respond, or shuts down. Some get a --timeout
// longer than the test's timeout, so the test passes only if the command fails without waiting.

import { writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts, listen } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { finished, klammMain, startKlamm, startProcess } from '../klamm-process.ts'
import { testCluster } from '../test-cluster.ts'

const commands = ['produce t', 'consume t', 'topic ls', 'group lag g', 'cluster health']
const small = { mode: 'inline', zones: 1, durability: 'memory' } as const
const soon = { timeout: 60_000 }

test.each(commands)('%s fails immediately when connections are refused', async line => {
  const port = await freePorts(2)
  const brokers = `127.0.0.1:${port},127.0.0.1:${port + 1}`
  const { code, err } = await klamm(...line.split(' '), '-b', brokers, '--timeout', '3600')
  expect(code).toBe(1)
  expect(err).toContain(`cannot connect to ${brokers}: connection refused. `)
  expect(err).toContain('`klamm up`')
})

test('a command fails immediately if the host name does not resolve', async () => {
  const resolver = `
    import dns from 'node:dns'
    import { syncBuiltinESMExports } from 'node:module'
    dns.lookup = (_name, _options, done) => {
      setImmediate(done, Object.assign(new Error('no such name'), { code: 'ENOTFOUND' }))
    }
    syncBuiltinESMExports()`
  const preload = ['--import', `data:text/javascript,${encodeURIComponent(resolver)}`]
  const address = `localhost:${await freePorts(1)}`
  const args = ['topic', 'ls', '-b', address, '--timeout', '3600']
  const { code, err } = await finished(
    startProcess(process.execPath, [...preload, klammMain, ...args]),
  )
  expect({ code, err }).toEqual({
    code: 1,
    err: expect.stringContaining(`${address}: host not found`),
  })
})

test.each(commands)('%s fails after --timeout if the server does not respond', async line => {
  const port = await freePorts(1)
  const sockets: Socket[] = []
  const server = (await listen(port)).on('connection', socket => sockets.push(socket))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  const { code, err } = await klamm(
    ...line.split(' '),
    '-b',
    `127.0.0.1:${port}`,
    '--timeout',
    '0.2',
  )
  expect(code).toBe(1)
  expect(err).toContain(`no response from the cluster at 127.0.0.1:${port} within 0.2 s`)
})

test('cluster health --wait waits for a cluster that has not started yet', async () => {
  const port = await freePorts(1)
  const address = `127.0.0.1:${port}`
  const args = ['-b', address, '--timeout', '120', '--page', `http://${address}`]
  const waiting = klamm('cluster', 'health', '--wait', ...args)
  // Once this later command has been refused a connection, the waiting one has been refused too.
  await finished(startKlamm(['topic', 'ls', '-b', address]))
  await using _cluster = await testCluster({ ...small, port })
  expect((await waiting).code).toBe(0)
})

test('wrong credentials fail immediately', async () => {
  await using cluster = await testCluster({ ...small, users: [{ name: 'a', password: 'right' }] })
  const directory = temporaryDirectory()
  const file = join(directory, 'client.properties')
  const login = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
  writeFileSync(
    file,
    'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n' +
      `sasl.jaas.config=${login} username="a" password="wrong";\n`,
  )
  const args = ['-b', cluster.bootstrapServers.join(','), '--timeout', '3600']
  const { code, err } = await klamm('produce', 't', '--producer.config', file, ...args)
  expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(/authentication|password/i) })
})

test('produce and consume fail after --timeout when the cluster stops midway', async () => {
  await using cluster = await testCluster(small)
  const args = ['-b', cluster.bootstrapServers.join(','), '--timeout', '3']
  await klamm('topic', 'create', 't', ...args)
  const producer = startKlamm(['produce', 't', ...args])
  producer.child.stdin.write('a\n')
  const consumer = startKlamm(['consume', 't', '--from', 'start', '-g', 'g', ...args])
  await expect.poll(() => consumer.child.stdout.readableLength, soon).toBe(2)
  await cluster.close()
  producer.child.stdin.write('b\n')
  expect([await producer.code, await consumer.code]).toEqual([1, 1])
  expect(producer.err()).toContain('line 2: 1 record was stored in t, and 1 more record may have')
  expect(consumer.err()).toContain('within 3 s (--timeout)')
})
