// Certificates that are about to expire, in the log, health and metrics.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { startBroker } from '@klamm/cluster'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readClusterHealth } from '../../../packages/node/src/metrics/read-health.ts'
import { certificatesOf } from '../../../packages/node/src/security/tls/certificates.ts'
import {
  expiryNotices,
  type LoadedCertificates,
} from '../../../packages/node/src/security/tls/expiry.ts'
import { authority, type Certificate, dated } from '../certificates.ts'
import { freePorts } from '../free-ports.ts'

const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000)
const valid = (from: number, to: number) => ({
  notBeforeDate: inDays(from),
  notAfterDate: inDays(to),
})

function stores(own: Certificate, trusted: readonly Certificate[], path = temporaryDirectory()) {
  const files = { keystore: join(path, 'own.pem'), truststore: join(path, 'ca.pem') }
  writeFileSync(files.keystore, `${own.key}\n${own.cert}`)
  writeFileSync(files.truststore, trusted.map(({ cert }) => cert).join('\n'))
  return files
}

test('a listener warns of its certificate and its CAs, until they are reloaded', async () => {
  const [ca, old] = [await dated('authority', valid(-900, 20)), await dated('old', valid(-900, -1))]
  const path = temporaryDirectory()
  const { keystore, truststore } = stores(await dated('b', valid(-80, 10), ca), [ca, old], path)
  const config = new Map([
    ['ssl.keystore.location', keystore],
    ['ssl.truststore.location', truststore],
    ['ssl.client.auth', 'required'],
  ])
  const loaded: LoadedCertificates = new Map()
  const warn = vi.fn()
  onTestFinished(
    certificatesOf(config, 'SSL', { ...silentLogger, warn }, 10, loaded).watch(() => {}),
  )
  const degrading = (days: number) =>
    expiryNotices(loaded.get('SSL') ?? [], inDays(days).getTime()).map(each => each.isDegrading)
  expect(warn.mock.calls.flat()).toEqual([
    expect.stringContaining('the certificate "CN=b" of listener SSL expires at'),
    expect.stringContaining('the CA certificate "CN=authority" of listener SSL expires at'),
    expect.stringContaining('the trusted certificate "CN=old" of listener SSL expired at'),
  ])
  expect([0, 11, 21].map(degrading)).toEqual([
    [false, false, false],
    [true, false, false],
    [true, true, false],
  ])
  const next = await authority()
  stores(await dated('b', valid(0, 1), next), [next], path)
  await expect.poll(() => degrading(0), { timeout: 30_000 }).toEqual([])
  expect([-1, 0.7, 0.8].map(degrading)).toEqual([[true], [], [false]])
})

test("a peer certificate is in the broker's health and metrics, and in a client's view", async () => {
  const ca = await authority()
  const tls = stores(await dated('b', valid(-80, 10), ca), [ca])
  const listen = `127.0.0.1:${await freePorts(1)}`
  await using broker = await startBroker({
    ...{ mode: 'inline', env: {}, logLevel: 'silent', dataDirectory: temporaryDirectory() },
    ...{ join: [listen], expect: 1, peers: { tls, listen } },
  })
  await broker.ready()
  const warnings = [expect.stringContaining('"CN=b" of listener PEERS expires at')]
  expect((await broker.health()).cluster).toMatchObject({ warnings })
  expect(await readClusterHealth(broker.client().admin(), () => ({}))).toMatchObject({ warnings })
  expect(await broker.metrics()).toMatch(
    /^klamm_certificate_expiry_timestamp_seconds.*role="issuer".* \d{10}$/m,
  )
})
