// Parsing and validation of a provisioning spec, and its error messages.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { checkSpec } from '@klamm/cluster/internal/spec'
import { storePath } from '@klamm/node/security/tls/testing/stores'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ProvisionedCluster } from './control.ts'
import { startSpec } from './plan/settings.ts'
import { checkProvision, checkStored, parseProvision } from './spec.ts'
import { type ProvisionSpec, provisionJsonSchema } from './spec-schema.ts'

const least: ProvisionSpec = {
  name: 'lab',
  network: { subnets: { a: '127.0.1.0/24' } },
  storage: { size: '1GiB' },
}

test('restoreIfEmpty needs lease: false, except in a spec that is already stored', () => {
  const spec = { ...least, backup: { url: 'file:///backups/lab', restoreIfEmpty: true } }
  expect(() => checkProvision(spec)).toThrow('holds no lease')
  expect(checkStored(spec).backup).toMatchObject({ restoreIfEmpty: true, lease: false })
})

test('parses sizes with units, and fills in the autoExpand defaults', () => {
  const { storage } = checkProvision({
    ...least,
    storage: { size: '1GiB', autoExpand: { targetUtilization: 60, maximum: '2TiB' } },
  })
  expect(storage).toEqual({
    size: 2 ** 30,
    autoExpand: {
      targetUtilization: 60,
      step: 10 * 2 ** 30,
      maximum: 2 * 2 ** 40,
      cooldown: 6 * 3_600_000,
      checkEvery: 60_000,
    },
  })
})

test.each([
  ['10Gi', 10 * 2 ** 30],
  ['10 GiB', 10 * 2 ** 30],
  ['10gib', 10 * 2 ** 30],
  ['1.5GiB', 1.5 * 2 ** 30],
  ['10GB', 10e9],
  ['500M', 500e6],
])('the size %s is %d bytes', (size, bytes) => {
  const spec = { ...least, ...parseProvision(`storage: { size: ${size} }`) }
  expect(checkProvision(spec).storage.size).toBe(bytes)
})

test('accepts common spellings of keys, enum values, durations and principals', () => {
  const spec = parseProvision(`
Name: lab
network: { subnets: { 1: 127.0.1.0/24 } }
broker_type: Small
brokers-per-zone: "2"
storage:
  size: 1Gi
  autoExpand: { targetUtilization: 60, maximum: 2 GB, cooldown: 6 h, checkEvery: 90min }
access: { listeners: [{ protocol: sasl_plaintext, port: 9092 }], sasl: [scram-sha-256] }
topics:
#  - name: orders
acls:
  - { principal: "user: ada", resourceType: TRANSACTIONAL_ID, resourceName: 007, operation: Write }
`)
  expect(checkProvision(spec)).toMatchObject({
    name: 'lab',
    brokerType: 'small',
    brokersPerZone: 2,
    storage: { autoExpand: { maximum: 2e9, cooldown: 21_600_000, checkEvery: 5_400_000 } },
    access: { listeners: [{ protocol: 'SASL_PLAINTEXT' }], sasl: ['SCRAM-SHA-256'] },
    topics: [],
    acls: [
      {
        principal: 'User:ada',
        resourceType: 'transactionalId',
        resourceName: '007',
        operation: 'write',
      },
    ],
  })
})

test.each([
  ['network: { subnets: { a: 127.0.1.0/24 }, allow: }', 'network.allow has no value'],
  ['brokerPerZone: 2', "unknown name 'brokerPerZone'; did you mean 'brokersPerZone'?"],
  ['topics: [{ name: a, partition: 3 }]', "topics.0: unknown name 'partition'"],
  ['topics: [{ name: a }, { name: a }]', 'topics: a is listed twice'],
  [
    'access: { listeners: [{ protocol: PLAINTEXT, port: 1 }, { protocol: SSL, port: 1 }] }',
    'access.listeners: port 1 is listed twice',
  ],
  [
    'storage: { size: 10 }',
    "storage.size must be a size with a unit, such as 100GiB or 1.5TB, got '10'",
  ],
  ['storage: { size: 1.500GiB }', 'storage.size must be a size'],
  ['storage: { size: 10 Gbit }', 'storage.size must be a size'],
  [
    'storage: { size: 2GiB, autoExpand: { targetUtilization: 60, maximum: 1GiB } }',
    'must be at least storage.size',
  ],
  [
    'brokerType: m5.large',
    "brokerType must be one of small, medium, large, xlarge, got 'm5.large'",
  ],
  ['config: { min.insync.replica: 2 }', "did you mean 'min.insync.replicas'?"],
  ['topics: [{ name: a, config: { retention.sm: 1 } }]', "did you mean 'retention.ms'?"],
  ['users: [{ name: ada, password: secret }]', 'require a listener with authentication'],
  ['topics: [{ name: a, replicas: 2 }]', 'a: 2 replicas need 2 brokers, but the cluster has 1'],
  ['topics: [{ name: a b }]', 'topics.0.name must be 1 to 249 letters, digits,'],
  ['access: { listeners: [{ protocol: SSL, port: 9092 }] }', 'a keystore must be set for the SSL'],
  ['network: { subnets: { a: 127.0.1.0/24, b: 127.0.1.0/25 } }', 'overlap'],
  ['network: { subnets: { a: 127.0.1.0 } }', 'must be a CIDR block such as 10.0.1.0/24'],
])('%s is rejected', (line, reason) => {
  const said = parseProvision(line)
  expect(() => checkProvision({ ...least, ...said })).toThrow(reason)
})

test('rejects an empty file, and a cluster name that points to another directory', () => {
  expect(() => parseProvision('# later')).toThrow('the file is empty')
  expect(() => new ProvisionedCluster('/home', '..')).toThrow(
    "lowercase letters, digits and hyphens, got '..'",
  )
})

test('a missing keystore file is reported before anything is created', async () => {
  const listeners = [{ protocol: 'SSL', port: 9092 }] as const
  const spec = { ...least, access: { listeners: [...listeners], tls: { keystore: '/none.pem' } } }
  const cluster = new ProvisionedCluster('/home', 'lab')
  const reason = 'access.tls.keystore: /none.pem cannot be read: ENOENT'
  await expect(cluster.plan(spec)).rejects.toThrow(reason)
  await expect(cluster.apply(spec)).rejects.toThrow(reason)
})

test('key stores are opened with the passwords in config before anything is created', async () => {
  const home = temporaryDirectory()
  const tls = { keystore: storePath('server.p12') }
  const spec = { ...least, access: { listeners: [{ protocol: 'SSL' as const, port: 9092 }], tls } }
  const cluster = new ProvisionedCluster(home, 'lab')
  await expect(cluster.plan(spec)).rejects.toThrow('ssl.keystore.password must be set')
  const config = { 'ssl.keystore.password': 'store-secret' }
  expect(await cluster.plan({ ...spec, config })).not.toEqual([])
})

test('apply fails if the supervisor is killed while it starts', async () => {
  const home = temporaryDirectory()
  onTestFinished(() => {
    vi.unstubAllEnvs()
  })
  const preload = join(home, 'kill.cjs')
  writeFileSync(preload, "process.kill(process.pid, 'SIGKILL')")
  vi.stubEnv('NODE_OPTIONS', `--require ${JSON.stringify(preload)}`)
  await expect(new ProvisionedCluster(home, 'lab').apply(least)).rejects.toThrow(
    'the supervisor was killed by SIGKILL',
  )
})

test('docs/cluster.schema.json matches the schema that is used for validation', () => {
  const file = new URL('../../../docs/cluster.schema.json', import.meta.url)
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual(provisionJsonSchema())
})

test('zones with the same /32 subnet share its address, and brokers use consecutive ports', () => {
  const network = { subnets: { a: '127.0.0.1/32', b: '127.0.0.1/32' } }
  const { subnets, listeners } = checkSpec(startSpec(checkProvision({ ...least, network }), 'data'))
  expect(subnets).toBeUndefined()
  expect(listeners).toMatchObject([{ host: '127.0.0.1', port: 9092 }])
  const mixed = { subnets: { ...network.subnets, c: '127.0.0.2/32' } }
  expect(() => checkProvision({ ...least, network: mixed })).toThrow('overlap')
})

test('listeners may share a protocol if config.listeners names them, as 0.1.0 allowed', () => {
  const listeners = [9092, 9093].map(port => ({ protocol: 'PLAINTEXT' as const, port }))
  const config = {
    listeners: 'A://:9092,B://:9093',
    'listener.security.protocol.map': 'A:PLAINTEXT,B:PLAINTEXT',
  }
  const spec = checkProvision({ ...least, access: { listeners }, config })
  expect(checkSpec(startSpec(spec, 'data')).listeners).toMatchObject([{ name: 'A' }, { name: 'B' }])
})

const iamListener = '{ name: iam, protocol: SASL_SSL, port: 9098, sasl: [aws_msk_iam] }'

function withAccess(listeners: string, more = ''): ProvisionSpec {
  const access = `access: { listeners: [${listeners}], tls: { keystore: k.pem }, ${more} }`
  return { ...least, ...parseProvision(access) }
}

test('a named listener has its own SASL mechanisms', () => {
  const spec = withAccess(`{ protocol: SASL_SSL, port: 9096 }, ${iamListener}`, 'iam: { keys: k }')
  const { listeners, config } = checkSpec(startSpec(checkProvision(spec), 'data'))
  expect(listeners).toMatchObject([
    { name: 'SASL_SSL', protocol: 'SASL_SSL', port: 9096 },
    { name: 'IAM', protocol: 'SASL_SSL', port: 9098 },
  ])
  expect(Object.fromEntries(config)).toMatchObject({
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'listener.name.iam.sasl.enabled.mechanisms': 'AWS_MSK_IAM',
    'sasl.iam.keys.location': 'k',
  })
})

test.each([
  [iamListener, '', 'listener IAM: AWS_MSK_IAM needs a keys file'],
  [iamListener.replace('aws_msk_iam', 'oauthbearer'), '', 'OAUTHBEARER needs access.iam.keys'],
  [iamListener.replace('SASL_SSL', 'SSL'), '', 'must use SASL_PLAINTEXT or SASL_SSL, got SSL'],
  [iamListener.replace('SSL', 'PLAINTEXT'), 'iam: { keys: k }', 'needs TLS'],
  [`${iamListener}, { name: IAM, protocol: SSL, port: 1 }`, '', 'the name IAM is listed twice'],
])('the listeners %s with %j are rejected', (listeners, more, message) => {
  expect(() => checkProvision(withAccess(listeners, more))).toThrow(message)
})

test('schemaRegistry gives every broker a registry on port 8081', () => {
  const spec = checkProvision({ ...least, schemaRegistry: true })
  expect(checkSpec(startSpec(spec, 'data')).schemaRegistry).toMatchObject({ port: 8081 })
})
