// A broker's settings from environment variables, and how they combine with a file and options.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { misnamedVariables, readEnvironment, type Variables } from './broker-environment.ts'
import { readBrokerFile } from './broker-file.ts'
import { brokerSettings } from './broker-settings.ts'
import { disklessSettings } from './diskless-settings.ts'

const directory = temporaryDirectory()

const secret = '0123456789abcdef0123456789abcdef'
const pod = {
  HOSTNAME: 'orders-1',
  KLAMM_BROKER_ID: 'hostname',
  KLAMM_BROKER_CLUSTER: '4kq2Jt0hQ3GmDq0mVvY0dw',
  KLAMM_BROKER_VOTERS: '0@orders-0.orders:9192, 1@orders-1.orders:9192,2@orders-2.orders:9192',
  KLAMM_BROKER_DATA_DIRECTORY: '/data',
  KLAMM_BROKER_PEERS_SECRET: secret,
}

function settingsOf(variables: Variables, options?: object) {
  const environment = readEnvironment({ ...pod, ...variables })
  return brokerSettings({ environment, ...(options && { options }) })
}

function fileWith(content: string | Buffer): string {
  const path = join(temporaryDirectory(directory), 'value')
  writeFileSync(path, content)
  return path
}

test('a pod takes its id from its name, and its peer address from the voters', () => {
  expect(settingsOf({})).toMatchObject({
    brokerId: 1,
    zone: 'broker-1',
    dataDirectory: '/data',
    listeners: [],
    peers: {
      listen: { host: '0.0.0.0', port: 9192 },
      advertised: { host: 'orders-1.orders', port: 9192 },
      secrets: [secret],
    },
  })
  expect(settingsOf({ HOSTNAME: 'web2-node02.eu-1.example.org' }).brokerId).toBe(2)
})

test('each variable is converted to the type of its setting', () => {
  const settings = settingsOf({
    KLAMM_BROKER_ID: '2',
    KLAMM_BROKER_ZONE: '007',
    KLAMM_BROKER_BOOTSTRAP: 'False',
    KLAMM_BROKER_SLOW_REQUEST_MS: '2.5',
    KLAMM_BROKER_LOG_LEVEL: 'WARN',
    KLAMM_BROKER_DURABILITY: '',
    KLAMM_BROKER_CLIENTS_LISTEN: '127.0.0.1:9092',
    KLAMM_BROKER_USERS: '[{ name: alice, password: 007 }]',
    KLAMM_BROKER_CONFIG_LOG_RETENTION_HOURS: '24',
    KLAMM_BROKER_CONFIG_LISTENER_NAME_SASL__PLAINTEXT_SASL_ENABLED_MECHANISMS: 'PLAIN',
  })
  expect(settings).toMatchObject({
    brokerId: 2,
    zone: '007',
    mayBootstrap: false,
    slowRequestMs: 2.5,
    logLevel: 'warn',
    durability: 'fsync',
    listeners: [{ protocol: 'SASL_PLAINTEXT', port: 9092 }],
    users: [{ name: 'alice', password: '007' }],
  })
  expect(settings.config.get('log.retention.hours')).toBe('24')
  expect(settings.config.get('listener.name.sasl_plaintext.sasl.enabled.mechanisms')).toBe('PLAIN')
})

test('a value can be read from a file in UTF-8 or UTF-16, with LF or CRLF', () => {
  for (const content of [`${secret}\n`, Buffer.from(`\ufeff${secret}\r\n`, 'utf16le')]) {
    const variables = { KLAMM_BROKER_PEERS_SECRET_FILE: fileWith(content) }
    const { peers } = settingsOf({ ...variables, KLAMM_BROKER_PEERS_SECRET: undefined })
    expect(peers.secrets).toEqual([secret])
  }
  const { users } = settingsOf({
    KLAMM_BROKER_USERS_FILE: fileWith('  - name: a\n    password: b'),
  })
  expect(users).toEqual([{ name: 'a', password: 'b' }])
})

test('options override variables, and variables override the file, key by key', () => {
  const options = { zone: 'a', id: undefined, peers: { listen: '0.0.0.0:1' }, voters: '1@x:2' }
  const settings = settingsOf({ KLAMM_BROKER_ZONE: 'b' }, options)
  expect(settings).toMatchObject({ zone: 'a', brokerId: 1, peers: { secrets: [secret] } })
  expect([...settings.voters.keys()]).toEqual([1])
  const file = 'id: 7\nzone: c\ndata: ./old\nconfig: { num.partitions: 2, log.retention.hours: 1 }'
  const environment = readEnvironment({ ...pod, KLAMM_BROKER_CONFIG_NUM_PARTITIONS: '3' })
  const { config, ...others } = readBrokerFile(file, environment)
  expect(others).toMatchObject({ brokerId: 1, zone: 'c', dataDirectory: '/data' })
  expect([config.get('num.partitions'), config.get('log.retention.hours')]).toEqual(['3', '1'])
})

test('the variables that Kubernetes injects, and unrelated KLAMM_ variables, are ignored', () => {
  const links = ['KLAMM', 'KLAMM_BROKER', 'KLAMM_BROKER_PEERS'].flatMap(service => [
    [`${service}_PORT`, 'tcp://10.0.0.1:9092'],
    [`${service}_PORT_9092_TCP_ADDR`, '10.0.0.1'],
    [`${service}_SERVICE_HOST`, '10.0.0.1'],
    [`${service}_SERVICE_PORT_CLIENTS`, '9092'],
  ])
  const others = { ...Object.fromEntries(links), KLAMM_BROKERS: 'a:1', KLAMM_HOME: '/x' }
  expect(settingsOf(others)).toEqual(settingsOf({}))
})

test.each<[Variables, string]>([
  [{ KLAMM_BROKER_ZOEN: 'a' }, "did you mean 'KLAMM_BROKER_ZONE'?"],
  [{ KLAMM_BROKER_PORT: '9092' }, "unknown name 'KLAMM_BROKER_PORT'"],
  [{ KLAMM_BROKER_CONFIG_LOG_RETENTION_HORS: '1' }, "did you mean 'log.retention.hours'?"],
  [{ KLAMM_BROKER_CONFIG_NUM_PARTITIONS: 'x' }, 'KLAMM_BROKER_CONFIG_NUM_PARTITIONS: config: num'],
  [{ KLAMM_BROKER_ID: 'one' }, "id (KLAMM_BROKER_ID) must be a number, got 'one'"],
  [{ KLAMM_BROKER_CLUSTER: undefined }, 'cluster (KLAMM_BROKER_CLUSTER) is required'],
  [{ HOSTNAME: 'orders.zone-1' }, 'the host name must end in a number, such as orders-2, got'],
  [{ HOSTNAME: 'orders-3' }, 'peers.advertise is required, because broker 3 is not in voters'],
  [{ KLAMM_BROKER_VOTERS: 'a:1,b:1' }, '(KLAMM_BROKER_VOTERS) must have entries of the form id@'],
  [{ KLAMM_BROKER_VOTERS: '1@a:1,1@b:1' }, 'lists broker 1 more than once'],
  [{ KLAMM_BROKER_VOTERS: '1@a' }, 'voters.1 (KLAMM_BROKER_VOTERS) must be host:port'],
  [{ KLAMM_BROKER_PEERS_SECRET: undefined }, 'Set peers.secret or peers.tls'],
  [{ KLAMM_BROKER_PEERS_SECRET_FILE: '/x' }, 'KLAMM_BROKER_PEERS_SECRET is also set'],
  [{ KLAMM_BROKER_ZONE_FILE: '/no/such' }, 'KLAMM_BROKER_ZONE_FILE: cannot read /no/such'],
])('%j is rejected', (variables, message) => {
  expect(() => settingsOf(variables)).toThrow(message)
})

test('a secret that is too short is rejected without being shown', () => {
  expect(() => settingsOf({ KLAMM_BROKER_PEERS_SECRET: 'hunter2' })).toThrow(
    /^peers\.secret \(KLAMM_BROKER_PEERS_SECRET\) must have at least 32 .* -hex 32'$/,
  )
})

test('a password of the wrong type is rejected without being shown', () => {
  const tls = { keystore: 'a', truststore: 'b' }
  for (const key of ['keystorePassword', 'keyPassword', 'truststorePassword']) {
    expect(() => settingsOf({}, { peers: { tls: { ...tls, [key]: 123456 } } })).toThrow(
      new RegExp(`^peers.tls.${key} must be a string$`),
    )
  }
})

test('ignores HOSTNAME if it is a listen address such as 0.0.0.0', () => {
  for (const HOSTNAME of ['0.0.0.0', '127.0.0.1', '::1'])
    expect(readEnvironment({ HOSTNAME }).hostname).toBeUndefined()
})

test('KIP-848 groups default to a short session timeout unless their timing is configured', () => {
  const timesOf = (variables: Variables) =>
    ['session.timeout', 'heartbeat.interval'].map(name =>
      settingsOf(variables).config.get(`group.consumer.${name}.ms`),
    )
  expect(timesOf({})).toEqual(['4000', '250'])
  const slow = { KLAMM_BROKER_CONFIG_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: '5000' }
  expect(timesOf(slow)).toEqual([undefined, '5000'])
})

test('quotes and padding are kept, with a warning that comes before any error', () => {
  const warnings: string[] = []
  const read = (variables: Variables) => readEnvironment(variables, each => warnings.push(each))
  const { values } = read({
    KLAMM_BROKER_ZONE: '"zone-a"',
    KLAMM_BROKER_DATA_DIRECTORY: '/data ',
    KLAMM_BROKER_PEERS_SECRET_FILE: fileWith(`'${secret}'\n`),
    KLAMM_BROKER_CLUSTER_FILE: fileWith(`${pod.KLAMM_BROKER_CLUSTER}\n`),
    OTHER: '"x"',
  })
  expect(values).toMatchObject({ zone: '"zone-a"' })
  expect(() => read({ KLAMM_BROKER_CONFIG_NUM_PARTITIONS: '"3"' })).toThrow('NUM_PARTITIONS')
  expect(warnings.map(each => each.split(';')[0])).toEqual([
    'KLAMM_BROKER_ZONE: the quotes are part of the value',
    'KLAMM_BROKER_DATA_DIRECTORY: the value begins or ends with white space',
    'KLAMM_BROKER_PEERS_SECRET_FILE: the quotes are part of the value',
    'KLAMM_BROKER_CONFIG_NUM_PARTITIONS: the quotes are part of the value',
  ])
})

test.each([
  ['KLAMM_JOIN', 'JOIN'],
  ['KLAMM_BROKERS_JOIN', 'JOIN'],
  ['klamm_broker_expect', 'EXPECT'],
  ['KLAM_BROKER_DATA_DIRECTORY', 'DATA_DIRECTORY'],
  ['KLAMM_BACKUP', 'BACKUP'],
  ['KLAMM_JOIN_FILE', 'JOIN_FILE'],
  ['KLAMM_CONFIG_LOG_RETENTION_HOURS', 'CONFIG_LOG_RETENTION_HOURS'],
])('%s gets a warning with the right name', (name, rest) => {
  expect(misnamedVariables({ [name]: 'x' })).toEqual([
    `the broker ignores ${name}: did you mean KLAMM_BROKER_${rest}?`,
  ])
})

test('variables with another purpose, and those whose setting is given, get no warning', () => {
  const names = 'BROKERS PEERS_SECRET PORT SERVICE_HOST HOME JOIN BROKER_JOIN EXPECT'.split(' ')
  const variables = Object.fromEntries(names.map(name => [`KLAMM_${name}`, 'x']))
  expect(misnamedVariables(variables, { expect: 3 })).toEqual([])
})

test.each([
  ['\uFEFFKLAMM_BROKER_BACKUP', 'KLAMM_BROKER_BACKUP is not set'],
  ['\uFEFF# the backup\nKLAMM_BROKER_BACKUP', 'KLAMM_BROKER_BACKUP is not set'],
  ['\uFEFFexport NODE_ENV', 'NODE_ENV is not set'],
  ['\uFEFFIS_PULL_REQUEST', 'IS_PULL_REQUEST is not set'],
  ['\uFFFD\uFFFDK', 'in UTF-16'],
])('the name %j from an environment file with a byte order mark is refused', (name, problem) => {
  expect(() => settingsOf({ [name]: 'a' })).toThrow(new RegExp(`${problem}.*byte order mark`))
})

test('a byte order mark is ignored if it hides nothing of Klamm', () => {
  const variables = { '\uFEFFPORT': '80', '\uFEFFKLAMM_BROKER_DATA_DIRECTORY': '/other' }
  expect(settingsOf(variables).dataDirectory).toBe('/data')
})

test.each([
  ['a broker', brokerSettings, { KLAMM_BROKER_DATA_DIRECTORY: '/data' }],
  ['an instance without a disk', disklessSettings, {}],
])('as a preview, %s joins only previewJoin', (_, settle, more) => {
  const production = {
    ...more,
    KLAMM_BROKER_JOIN: 'orders:9192',
    KLAMM_BROKER_PEERS_SECRET: secret,
  }
  const hostOf = (variables: Variables) =>
    settle({ environment: readEnvironment({ ...production, ...variables }), options: {} })
      ?.join?.[0]?.host
  const [preview, own] = [{ VERCEL_ENV: 'preview' }, { KLAMM_BROKER_PREVIEW_JOIN: 'staging:9192' }]
  expect(() => hostOf(preview)).toThrow(/VERCEL_ENV=preview.*KLAMM_BROKER_PREVIEW_JOIN/)
  expect([hostOf(own), hostOf({ ...own, ...preview })]).toEqual(['orders', 'staging'])
})

test('a preview with the voters of a cluster is refused', () => {
  expect(() => settingsOf({ HEROKU_PR_NUMBER: '7' })).toThrow("production's voters")
})
