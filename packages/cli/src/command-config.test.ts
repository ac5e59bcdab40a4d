// Tests --command-config files as written for Kafka's tools or librdkafka, or by Windows editors.

import { X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { TlsConnectOptions } from '@klamm/base/node'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readCommandConfig } from './command-config.ts'

const directory = temporaryDirectory()

const stores = join(import.meta.dirname, '../../node/src/security/tls/testing/stores')
const scram = 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n'
const jaas = `${scram}sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required `
const plainKeys = `${scram}sasl.username=alice\nsasl.password=`

function read(content: string | Uint8Array, warnings: string[] = []) {
  const path = join(directory, 'client.properties')
  writeFileSync(path, content)
  return readCommandConfig(path, warning => void warnings.push(warning.slice(path.length + 2)))
}

test.each<[string, string | Uint8Array, string]>([
  ['single quotes', `${jaas}username='alice' password='a "b" c';`, 'a "b" c'],
  ['bare values', `${jaas}username=alice password=s3cret-x_y.z$;`, 's3cret-x_y.z$'],
  ['spaces around =', `${jaas}username = "alice"\tpassword\t= "a;b=c//d" ;`, 'a;b=c//d'],
  ['escapes', String.raw`${jaas}username="alice" password="\\"\\\\\\t\\101\\q";`, '"\\\tAq'],
  ['comments', `${jaas}/* password="x" */ username="alice" password="y"; // password="z"`, 'y'],
  ['an option in a value', `${jaas}password='username="bob"' username="alice";`, 'username="bob"'],
  ['continued lines', `${jaas}\\\r\n  username="alice" \\\r\n\tpassword="x";\r\n`, 'x'],
  ['no semicolon', `${jaas}username="alice" password="x"`, 'x'],
  ['a BOM', `\ufeff${plainKeys}x`, 'x'],
  ['trailing blanks', `${plainKeys}x y\n`.replaceAll('\n', ' \t\n'), 'x y'],
  ['an escaped trailing space', `${plainKeys}x\\  \n`, 'x '],
  ['a trailing backslash', `${plainKeys}x\\\\ \n`, 'x\\'],
  ['lower case', `${plainKeys}x`.toLowerCase(), 'x'],
  ['capitals in keys', `${plainKeys}x`.replace('security.protocol', 'Security.Protocol'), 'x'],
  ['UTF-8', `${plainKeys}gehéim€`, 'gehéim€'],
  ['Unicode escapes', `${plainKeys}geh\\u00e9im`, 'gehéim'],
  ['UTF-16', Buffer.from(`\ufeff${plainKeys}gehéim\r\n`, 'utf16le'), 'gehéim'],
  ["librdkafka's plural", `${plainKeys}x`.replace('mechanism', 'mechanisms'), 'x'],
  ['a reference without its provider', `${plainKeys}\${env:X}`, `\${env:X}`],
])('reads SASL credentials from a file with %s', (_what, content, password) => {
  expect(read(content)).toEqual({
    sasl: { mechanism: 'scram-sha-512', username: 'alice', password },
  })
})

test('a password in Latin-1 is rejected, and is not shown', () => {
  expect(() => read(Buffer.from(`${jaas}username=alice password=gehéim;`, 'latin1'))).toThrow(
    /client\.properties: line 3 is not valid UTF-8; save it as UTF-8$/,
  )
})

test("Kafka's config providers supply values", () => {
  vi.stubEnv('KLAMM_TEST_USER', 'alice')
  onTestFinished(() => void vi.unstubAllEnvs())
  const secrets = join(directory, 'secrets')
  writeFileSync(secrets, 'pw=from a file\n')
  const provider = 'org.apache.kafka.common.config.provider'
  const { sasl } = read(
    `${jaas}username="\${env:KLAMM_TEST_USER}" password="\${file:${secrets}:pw}";
    config.providers=env, file
    config.providers.env.class=${provider}.EnvVarConfigProvider
    config.providers.file.class=${provider}.FileConfigProvider`,
  )
  expect(sasl).toMatchObject({ username: 'alice', password: 'from a file' })
})

test.each([
  ['security.protocol=TLS', "got 'TLS'"],
  ['security.protocol="SSL"', `got '"SSL"'`],
  ['security.protocol=SASL_SSL\\\nsasl.password=secret', 'followed by other text'],
  ['security.protocol=SASL_PLAINTEXT', "Kafka's default, GSSAPI, is not supported"],
  [`${jaas}username="alice";`, 'needs sasl.password, or password in sasl.jaas.config'],
  [`${jaas}username="alice" password="secret;`, 'sasl.jaas.config'],
  [`${jaas}username=alice password=secret/x;`, 'put each value in quotes'],
  [`${jaas}username=alice password=secret x;`, 'put each value in quotes'],
  ['security.protocol=SSL\nssl.ca.location=/nowhere', 'ssl.ca.location: cannot read /nowhere'],
  [`security.protocol=SSL\nssl.truststore.location=${stores}/server.key`, 'no certificate'],
])('%j is rejected without showing a secret', (content, reason) => {
  expect(() => read(content)).toThrow(ConfigError)
  expect(() => read(content)).toThrow(reason)
  expect(() => read(content)).not.toThrow('secret')
})

const continued = (name: string): string =>
  readFileSync(join(stores, name), 'utf8').trim().replaceAll('\n', ' \\\n  ')

test.each([
  [
    'PKCS12',
    `ssl.truststore.location=${stores}/trust-legacy.p12\nssl.truststore.password=trust-secret \n` +
      `ssl.keystore.location=${stores}/server.p12\nssl.keystore.password=store-secret`,
  ],
  [
    'JKS at relative paths',
    `ssl.truststore.location=${relative('.', stores)}/trust.jks \n` +
      `ssl.keystore.location=${relative('.', stores)}/server.jks\n` +
      'ssl.keystore.password=store-secret\nssl.key.password=key-secret',
  ],
  [
    'PEM on continued lines',
    `ssl.truststore.certificates=${continued('team-ca.crt')}\n` +
      `ssl.keystore.certificate.chain=${continued('server.crt')}\n` +
      `ssl.keystore.key=${continued('server.key')}`,
  ],
  [
    "librdkafka's keys",
    `ssl.ca.location=${stores}/team-ca.crt\nssl.certificate.location=${stores}/server.crt\n` +
      `ssl.key.location=${stores}/server-encrypted.key\nssl.key.password=key-secret`,
  ],
])('loads the client identity and trusts only the trust store, given %s', (_format, lines) => {
  const ssl = read(`security.protocol=ssl\n${lines}`).ssl as TlsConnectOptions
  const subjectOf = (pem: unknown): string => new X509Certificate(`${pem}`).subject
  expect([ssl.ca].flat().map(subjectOf)).toEqual(['CN=team-ca'])
  expect(subjectOf(ssl.cert)).toBe('CN=localhost')
  expect(ssl.key).toBe(readFileSync(join(stores, 'server.key'), 'utf8'))
  expect(ssl.pfx).toBeUndefined()
  expect(ssl.checkServerIdentity).toBeUndefined()
})

test.each(['', ' ', 'none'])('endpoint identification %j accepts any host name', value => {
  const { ssl } = read(`security.protocol=SSL\nssl.endpoint.identification.algorithm=${value}`)
  expect(ssl).toHaveProperty('checkServerIdentity')
})

test.for([
  [
    'securty.protocol=SSL',
    'line 1: securty.protocol is unknown and ignored; did you mean security.protocol?',
  ],
  [
    '#\n\nproducer.security.protocol=SSL',
    'line 3: producer.security.protocol is unknown and ignored; did you mean security.protocol?',
  ],
  [
    'sasl.username=alice',
    'line 1: sasl.username is ignored, because security.protocol is PLAINTEXT',
  ],
  [
    `${plainKeys}x\nssl.ca.location=ca.pem`,
    'line 5: ssl.ca.location is ignored, because security.protocol is SASL_PLAINTEXT',
  ],
  ['sasl.kerberos.service.name=kafka', 'line 1: sasl.kerberos.service.name is unknown and ignored'],
  [
    'MIIEvQIBADANBg==',
    expect.stringContaining('line 1: the key is unknown and ignored; if the line continues'),
  ],
  [`${plainKeys}x\nacks=all\nbootstrap.servers=a:1\nsession.timeout.ms=1`, undefined],
])(
  'a key without effect in %j gets a warning, unless it is for another client',
  ([text, warning]) => {
    const warnings: string[] = []
    read(text, warnings)
    expect(warnings).toEqual(warning === undefined ? [] : [warning])
  },
)
