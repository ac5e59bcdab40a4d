import type { ListenerPlan } from '@klamm/broker/config'
import { expect, test } from 'vitest'
import { readEnvironment } from '../settings/broker-environment.ts'
import { brokerSettings } from '../settings/broker-settings.ts'
import { planRegistry, registryAddress, registryOption } from './registry-option.ts'

function settingsOf(options: object, variables: Record<string, string> = {}) {
  const environment = readEnvironment(variables)
  return brokerSettings({ environment, options: { dataDirectory: '/data', ...options } })
}

const users = [{ name: 'a', password: 'b' }]

test('the registry is off unless an option or a variable asks for it', () => {
  const port = { KLAMM_BROKER_SCHEMA_REGISTRY_PORT: '9000' }
  expect(settingsOf({}).schemaRegistry).toBeUndefined()
  expect(settingsOf({ schemaRegistry: false }, port).schemaRegistry).toBeUndefined()
  expect(settingsOf({ schemaRegistry: true }).schemaRegistry).toMatchObject({ port: 8081 })
  expect(settingsOf({ schemaRegistry: true }, port).schemaRegistry).toMatchObject({ port: 9000 })
})

test('other hosts reach the registry only with a login, or if that is allowed', () => {
  const schemaRegistry = { host: '0.0.0.0' }
  expect(() => settingsOf({ schemaRegistry })).toThrow(/any host could read and change/)
  const proxied = { ...schemaRegistry, behindProxy: true }
  expect(settingsOf({ schemaRegistry: proxied, users }).schemaRegistry?.needsLogin).toBe(true)
  expect(() => settingsOf({ schemaRegistry: proxied })).toThrow(/any host could read and change/)
  const open = settingsOf({ schemaRegistry, allowUnauthenticated: true })
  expect(open.schemaRegistry?.needsLogin).toBe(false)
})

test('passwords do not travel to the registry in clear text', () => {
  const clients = { listen: '0.0.0.0:9092', advertise: 'kafka-1:9092' }
  for (const options of [
    { schemaRegistry: { host: '0.0.0.0' } },
    { schemaRegistry: { host: '10.0.0.1' }, allowUnauthenticated: true },
    { schemaRegistry: true, clients },
  ])
    expect(() => settingsOf({ ...options, users })).toThrow(/in clear text.*behindProxy/)
  const local = settingsOf({ schemaRegistry: { host: '127.0.0.1' }, clients, users })
  expect(local.schemaRegistry?.needsLogin).toBe(true)
})

test('a SASL_SSL listener must come first to secure the registry', () => {
  const address = { host: '10.0.0.1', port: 9092, advertised: undefined }
  const plain = { ...address, name: 'A', protocol: 'SASL_PLAINTEXT' } as const
  const tls = { ...plain, name: 'B', protocol: 'SASL_SSL', port: 9093 } as const
  const around = { hasUsers: true, allowUnauthenticated: false, defaultPort: 8081 }
  const plan = (...listeners: ListenerPlan[]) =>
    planRegistry({}, { ...around, listeners, config: new Map() })
  expect(() => plan(plain)).toThrow('Use a SASL_SSL listener')
  expect(() => plan(plain, tls)).toThrow('List the SASL_SSL listener first')
  expect(plan(tls, plain)?.listener).toBe('B')
})

test('the registry has the addresses of the client listener', () => {
  const clients = { listen: '0.0.0.0:9092', advertise: 'kafka-1:9092' }
  const { schemaRegistry: plan, listeners } = settingsOf({
    schemaRegistry: { behindProxy: true },
    clients,
    users,
  })
  expect(plan && registryAddress(plan, listeners)).toEqual({
    host: '0.0.0.0',
    isTls: false,
    url: 'http://kafka-1:8081',
  })
})

test.each([8081, 'true', null, { port: -1 }, { host: 'a b' }, { url: 'a' }])(
  '%j is not a valid option',
  value => expect(registryOption.safeParse(value).success).toBe(false),
)
