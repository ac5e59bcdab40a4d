// TLS listeners with key stores and trust stores written by OpenSSL and keytool: which clients are
// accepted, including after the files change.

import { X509Certificate } from 'node:crypto'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ConnectionOptions } from 'node:tls'
import { ConfigError, silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { SocketNetwork } from '@klamm/base/node'
import { expect, onTestFinished, test, vi } from 'vitest'
import { peerTlsNetwork } from '../../peers/peer-tls.ts'
import { certificatesOf } from './certificates.ts'
import { greetingAt, presenting, storePath, storeText } from './testing/stores.ts'

type Config = Readonly<Record<string, string>>

const directory = temporaryDirectory()

const aliceName = '1.2.840.113549.1.9.1=#1603614062,CN=alice'
const alice = presenting('alice.pem')
const bob = presenting('bob.pem')
const intruder = presenting('intruder.pem')
const patience = { timeout: 20_000, interval: 5 }

const mutual: Config = {
  'ssl.keystore.location': storePath('server.pem'),
  'ssl.truststore.location': storePath('client-ca.crt'),
  'ssl.client.auth': 'required',
}

function written(name: string, content: string | Uint8Array): string {
  writeFileSync(join(directory, name), content)
  return join(directory, name)
}

function keystore(name: string, more: Config = {}): Config {
  return {
    'ssl.keystore.location': storePath(name),
    'ssl.keystore.password': 'store-secret',
    ...more,
  }
}

function truststore(name: string, password = ''): Config {
  return { 'ssl.truststore.location': storePath(name), 'ssl.truststore.password': password }
}

/** Greets each client with the name in its certificate. */
async function listenOn(network: SocketNetwork) {
  const listener = await network.listen({ kind: 'tcp', host: '127.0.0.1', port: 0 }, stream => {
    stream.handle({ onData() {}, onClose() {} })
    // Later, so that the greeting follows the session tickets of TLS 1.3.
    setImmediate(() => stream.write([Buffer.from(stream.certificateName ?? 'anonymous')]))
  })
  onTestFinished(() => listener.close())
  const { address } = listener
  const port = address.kind === 'tcp' ? address.port : 0
  const nameOf = async (options: ConnectionOptions) => (await greetingAt(port, options))?.text
  return { address, port, nameOf }
}

function sourceOf(config: Config, log = silentLogger) {
  return certificatesOf(new Map(Object.entries({ ...mutual, ...config })), 'SSL', log, 5)
}

async function listening(config: Config) {
  const log = { ...silentLogger, info: vi.fn(), warn: vi.fn() }
  return { log, ...(await listenOn(new SocketNetwork({ tlsListen: sourceOf(config, log) }))) }
}

const oneLine = (name: string): string => storeText(name).replaceAll('\n', ' ')
const windows = (name: string): string => `\ufeff${storeText(name).replaceAll('\n', '\r\n')}`

test.each<[string, Config]>([
  ['PEM with its chain', {}],
  ['PEM with a BOM and CRLF', { 'ssl.keystore.location': written('w.pem', windows('server.pem')) }],
  [
    'PEM with the CA first and an encrypted key',
    {
      'ssl.keystore.location': written(
        'reversed.pem',
        ['server-ca.crt', 'server.crt', 'server-encrypted.key'].map(storeText).join(''),
      ),
      'ssl.key.password': 'key-secret',
    },
  ],
  [
    'PEM text on one line',
    {
      'ssl.keystore.location': '',
      'ssl.keystore.key': oneLine('server.key'),
      'ssl.keystore.certificate.chain': oneLine('server.crt') + oneLine('server-ca.crt'),
    },
  ],
  ['PKCS12', keystore('server.p12', { 'ssl.keystore.type': 'PKCS12' })],
  ['PKCS12 with Camellia', keystore('server-camellia.p12')],
  ['PKCS12 with legacy ciphers and no type', keystore('server-legacy.p12')],
  [
    'PKCS12 with only a key password',
    keystore('server.p12', { 'ssl.keystore.password': '', 'ssl.key.password': 'store-secret' }),
  ],
  ['JKS with two passwords', keystore('server.jks', { 'ssl.key.password': 'key-secret' })],
])(
  'a key store in %s works, and its CA is not trusted for client certificates',
  async (_format, config) => {
    const { nameOf } = await listening(config)
    expect(await nameOf(alice)).toBe(aliceName)
    expect(await nameOf(intruder)).toBeUndefined()
    expect(await nameOf({})).toBeUndefined()
  },
)

test.each<[string, Config]>([
  ['PEM', truststore('team-ca.crt')],
  [
    'UTF-16 PEM',
    {
      'ssl.truststore.location': written('16.crt', Buffer.from(windows('team-ca.crt'), 'utf16le')),
    },
  ],
  [
    'DER',
    {
      'ssl.truststore.location': written(
        'ca.cer',
        new X509Certificate(storeText('team-ca.crt')).raw,
      ),
    },
  ],
  ['JKS', truststore('trust.jks', 'trust-secret')],
  ['JKS without its password', truststore('trust.jks')],
  ['PKCS12 of keytool', truststore('trust.p12', 'trust-secret')],
  ['PKCS12 with legacy ciphers', truststore('trust-legacy.p12', 'trust-secret')],
  ['PKCS12 of OpenSSL', truststore('trust-openssl.p12')],
])('an intermediate CA in %s is trusted, and its sibling is not', async (_format, config) => {
  const { nameOf } = await listening(config)
  expect(await nameOf(alice)).toBe(aliceName)
  expect(await nameOf({ ...alice, cert: storeText('alice.crt') })).toBe(aliceName)
  expect(await nameOf(bob)).toBeUndefined()
})

test.each(['server.p12', 'server-legacy.p12', 'server.jks'])(
  'as a trust store, %s trusts the certificate of its key and not the issuer',
  async name => {
    const { nameOf } = await listening(truststore(name, 'store-secret'))
    expect(await nameOf(presenting('server.pem'))).toBe('CN=localhost')
    expect(await nameOf(intruder)).toBeUndefined()
  },
)

test.each<[Config, RegExp[]]>([
  [keystore('server.p12'), []],
  [keystore('server.p12', { 'ssl.keystore.type': 'pkcs12', 'ssl.truststore.type': 'PEM' }), []],
  [keystore('server.p12', { 'ssl.keystore.type': 'JKS' }), []],
  [keystore('server.p12', { 'ssl.keystore.type': 'PEM' }), [/^ssl.keystore.type is PEM.* PKCS12/]],
  [{ 'listener.name.ssl.ssl.truststore.type': 'JKS' }, [/^ssl.truststore.type is JKS.* PEM/]],
])(
  'a store is read whatever its configured type, with a warning if Kafka would fail: %#',
  (config, texts) => {
    const warn = vi.fn()
    expect(sourceOf(config, { ...silentLogger, warn }).options.ca).toHaveLength(1)
    expect(warn.mock.calls.map(([message]) => message)).toEqual(
      texts.map(text => expect.stringMatching(text)),
    )
  },
)

test('a key store without its chain is completed from the trust store, if there is one', async () => {
  const [key] = storeText('alice.pem').split('-----BEGIN CERT')
  const path = written('leaf.pem', key + storeText('alice.crt'))
  const config = { 'ssl.keystore.location': path, 'ssl.client.auth': 'none' }
  const ca = storeText('client-ca.crt')
  const completed = await listening({ ...config, ...truststore('team-ca.crt') })
  expect(await completed.nameOf({ ca })).toBe('anonymous')
  const { address, log } = await listening({ ...config, ...truststore('trust.p12') })
  expect(log.warn.mock.calls[0]?.[0]).toContain('ignored because ssl.client.auth is none')
  const connecting = new SocketNetwork({ tlsConnect: { ca } }).connect(address)
  await expect(connecting).rejects.toMatchObject({ code: 'tls' })
})

test('optional client authentication without a trust store warns and trusts no CA', async () => {
  const config = { 'ssl.client.auth': 'requested', 'ssl.truststore.location': '' }
  const { nameOf, log } = await listening(keystore('server.p12', config))
  expect(await nameOf({})).toBe('anonymous')
  expect(await nameOf(intruder)).toBeUndefined()
  expect(sourceOf(config).options.ca).toEqual([])
  expect(log.warn.mock.calls[0]?.[0]).toContain('set ssl.truststore.location')
})

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'replacing the trust store also prevents resumption of %s sessions',
  async maxVersion => {
    const path = written(`trust-${maxVersion}`, storeText('server-ca.crt'))
    const config = keystore('server.p12', { 'ssl.truststore.location': path })
    const { port, nameOf, log } = await listening(config)
    const { session } = (await greetingAt(port, { ...intruder, maxVersion })) ?? {}
    const resuming = { session, maxVersion }
    expect(await greetingAt(port, resuming)).toMatchObject({ text: 'CN=admin', isResumed: true })
    copyFileSync(storePath('trust.jks'), path)
    await vi.waitFor(() => expect(log.info).toHaveBeenCalled(), patience)
    expect(await nameOf(resuming)).toBeUndefined()
    expect(await nameOf(intruder)).toBeUndefined()
    expect(await nameOf(alice)).toBe(aliceName)
  },
)

test('a half-written store leaves the previous one in use, with a warning', async () => {
  const path = written('renewed.pem', storeText('server.pem'))
  const { nameOf, log } = await listening({ 'ssl.keystore.location': path })
  writeFileSync(path, storeText('bob.pem').slice(0, -100))
  await vi.waitFor(() => expect(log.warn).toHaveBeenCalled(), patience)
  expect(await nameOf(alice)).toBe(aliceName)
  writeFileSync(path, storeText('bob.pem'))
  await vi.waitFor(() => expect(log.info).toHaveBeenCalled(), patience)
  expect(await nameOf(alice)).toBeUndefined()
  expect(await nameOf({ ...alice, ca: storeText('client-ca.crt') })).toBe(aliceName)
})

test('brokers trust only peers.tls.truststore, in both directions and after a reload', async () => {
  const trusted = written('peers.jks', readFileSync(storePath('trust.jks')))
  const log = { ...silentLogger, info: vi.fn() }
  const tls = { keystore: storePath('server.p12'), keystorePassword: 'store-secret' }
  const network = peerTlsNetwork({ ...tls, truststore: trusted }, log, 5)
  const own = await listenOn(network)
  const peer = (name: string) =>
    listenOn(new SocketNetwork({ tlsListen: { key: storeText(name), cert: storeText(name) } }))
  const [good, bad] = [await peer('alice.pem'), await peer('intruder.pem')]
  expect(await own.nameOf(alice)).toBe(aliceName)
  expect(await own.nameOf(intruder)).toBeUndefined()
  const stream = await network.connect(good.address)
  expect(stream).toMatchObject({ certificateAlias: 'emailAddress=a@b,CN=alice' })
  stream.destroy()
  await expect(network.connect(bad.address)).rejects.toMatchObject({ code: 'tls' })
  writeFileSync(trusted, storeText('bob.pem'))
  await vi.waitFor(() => expect(log.info).toHaveBeenCalled(), patience)
  expect(await own.nameOf(alice)).toBeUndefined()
  for (const { address } of [good, bad]) {
    await expect(network.connect(address)).rejects.toMatchObject({ code: 'tls' })
  }
  const withoutPassword = { keystore: tls.keystore, truststore: trusted }
  expect(() => peerTlsNetwork(withoutPassword, log)).toThrow(
    'peers.tls.keystorePassword must be set',
  )
})

const tls12 = 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'
const tls13 = 'TLS_CHACHA20_POLY1305_SHA256'
const cbc = 'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256'
const chacha = 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256'

test.each([
  [`${tls13}, ${tls12},TLS_EMPTY_RENEGOTIATION_INFO_SCSV`, '', tls12, tls13, undefined],
  [`${tls13},${cbc},SSL_RSA_WITH_3DES_EDE_CBC_SHA`, '', cbc, tls13, 'ignoring SSL_RSA'],
  [chacha, '', chacha, undefined, 'TLSv1.3 is disabled'],
  [tls13, '', undefined, tls13, 'TLSv1.2 is disabled'],
  [tls13, 'TLSv1.3', undefined, tls13, undefined],
  [tls12, 'TLSv1.2, TLSv1.1,TLSv1', tls12, undefined, 'ignoring TLSv1.1,TLSv1'],
  ['ECDHE-ECDSA-AES256-GCM-SHA384:!aNULL', '', tls12, 'TLS_AES_256_GCM_SHA384', undefined],
])(
  'negotiates the expected cipher for suites %s with protocols "%s"',
  async (suites, protocols, old, recent, warning) => {
    const config = { 'ssl.cipher.suites': suites, 'ssl.enabled.protocols': protocols }
    const { port, log } = await listening(config)
    expect((await greetingAt(port, { ...alice, maxVersion: 'TLSv1.2' }))?.cipher).toBe(old)
    expect((await greetingAt(port, { ...alice, minVersion: 'TLSv1.3' }))?.cipher).toBe(recent)
    const warnings = log.warn.mock.calls.map(([message]) => message)
    expect(warnings).toEqual(warning === undefined ? [] : [expect.stringContaining(warning)])
  },
)

const trusting = (name: string, content: string | Uint8Array): Config => ({
  'ssl.truststore.location': written(name, content),
})
const half = (name: string): Buffer => readFileSync(storePath(name)).subarray(0, 300)

test.each<[string, Config]>([
  ['a certificate is needed', { 'ssl.keystore.location': '' }],
  ['ENOENT', { 'ssl.keystore.location': '/nowhere' }],
  ['contains no private key', keystore('server.crt')],
  ['no certificate for the private key', keystore('server.key')],
  [
    'ssl.keystore.password is wrong',
    keystore('server.p12', { 'ssl.keystore.password': 'x-secret' }),
  ],
  ['check ssl.key.password', keystore('server.jks')],
  ['only RSA and EC keys are supported in JKS', keystore('ed25519.jks')],
  ['check ssl.key.password', keystore('server.p12', { 'ssl.key.password': 'x-secret' })],
  ['set ssl.truststore.location', keystore('server.p12', { 'ssl.truststore.location': '' })],
  ['ssl.truststore.password must be set', truststore('trust.p12')],
  ['ssl.truststore.password is wrong', truststore('trust.jks', 'x-secret')],
  ['contains no certificate', trusting('empty', '')],
  ['contains no certificate', trusting('prose', 'not a certificate')],
  ['not a text file', trusting('zeros', new Uint8Array(100))],
  ['has no END line', trusting('half.pem', storeText('team-ca.crt') + half('client-ca.crt'))],
  ['truncated, malformed', trusting('half.jks', half('trust.jks'))],
  ['truncated, malformed', trusting('half.p12', half('trust.p12'))],
  ['keytool -importkeystore', trusting('trust.jceks', Buffer.from('cececece00000002', 'hex'))],
  [`unknown cipher suite '${tls12}5'`, { 'ssl.cipher.suites': `${tls13},${tls12}5` }],
  ["unknown cipher suite 'ECDHE-TYPO'", { 'ssl.cipher.suites': 'HIGH,ECDHE-TYPO' }],
  ['cipher suite for TLSv1.2', { 'ssl.cipher.suites': tls13, 'ssl.enabled.protocols': 'TLSv1.2' }],
  ["got 'TLS1.2,TLSv1.3'", { 'ssl.enabled.protocols': 'TLS1.2,TLSv1.3' }],
  ["got 'TLSv1.1'", { 'ssl.enabled.protocols': 'TLSv1.1' }],
])('startup fails with "%s"', (reason, config) => {
  const start = () => sourceOf(config)
  expect(start).toThrow(ConfigError)
  expect(start).toThrow(reason)
  expect(start).not.toThrow('-secret')
})
