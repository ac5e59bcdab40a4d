// How a command logs in: the file that Kafka's own tools take by --command-config, so that there is
// one for all of them. The keys of librdkafka are understood as well.

import { readFileSync } from 'node:fs'
import { ConfigError } from '@klamm/base/env'
import type { KafkaOptions } from '@klamm/client'
import { parse } from 'dot-properties'

type Login = Pick<KafkaOptions, 'ssl' | 'sasl'>
type Settings = ReadonlyMap<string, string>

/** Throws ConfigError that names the key, never its value. */
export function readCommandConfig(path: string): Login {
  const settings = new Map(
    Object.entries(parse(textOf(path))).map(([key, value]) => [key, `${value}`]),
  )
  const protocol = settings.get('security.protocol') ?? 'PLAINTEXT'
  if (!/^(?:PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL)$/i.test(protocol)) {
    throw new ConfigError(`${path}: security.protocol: there is no such protocol`)
  }
  return {
    ...(/SSL$/i.test(protocol) ? { ssl: sslOf(settings) } : {}),
    ...(/^SASL/i.test(protocol) ? { sasl: saslOf(settings, path) } : {}),
  }
}

/** Throws ConfigError when the file cannot be read. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw new ConfigError(reason, { cause: error })
  }
}

function sslOf(settings: Settings): NonNullable<KafkaOptions['ssl']> {
  const file = (...keys: readonly string[]): string | undefined => {
    const path = keys.map(key => settings.get(key)).find(value => value !== undefined)
    return path === undefined ? undefined : textOf(path)
  }
  const ca =
    settings.get('ssl.truststore.certificates') ??
    file('ssl.truststore.location', 'ssl.ca.location')
  const cert =
    settings.get('ssl.keystore.certificate.chain') ??
    file('ssl.keystore.location', 'ssl.certificate.location')
  const key = settings.get('ssl.keystore.key') ?? file('ssl.keystore.location', 'ssl.key.location')
  const passphrase = settings.get('ssl.key.password')
  // Kafka's empty value means that any name will do.
  const isAnyName = settings.get('ssl.endpoint.identification.algorithm') === ''
  return {
    ...(ca && { ca }),
    ...(cert && { cert }),
    ...(key && { key }),
    ...(passphrase && { passphrase }),
    ...(isAnyName && { checkServerIdentity: () => undefined }),
  }
}

function saslOf(settings: Settings, path: string): NonNullable<KafkaOptions['sasl']> {
  const mechanism = settings.get('sasl.mechanism') ?? settings.get('sasl.mechanisms') ?? ''
  const jaas = settings.get('sasl.jaas.config') ?? ''
  const wanted = (key: string): string => {
    const value = settings.get(`sasl.${key}`) ?? jaasValue(jaas, key)
    if (value !== undefined) return value
    throw new ConfigError(`${path}: sasl.${key} is missing`)
  }
  switch (mechanism.toUpperCase()) {
    case 'PLAIN':
    case 'SCRAM-SHA-256':
    case 'SCRAM-SHA-512':
      return {
        mechanism: mechanism.toLowerCase() as 'plain' | 'scram-sha-256' | 'scram-sha-512',
        username: wanted('username'),
        password: wanted('password'),
      }
    case 'OAUTHBEARER': {
      const value = wanted('token')
      return { mechanism: 'oauthbearer', oauthBearerProvider: () => ({ value }) }
    }
    default:
      throw new ConfigError(
        `${path}: sasl.mechanism is PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER`,
      )
  }
}

/** Of `… required username="alice" password="…";`. */
function jaasValue(jaas: string, key: string): string | undefined {
  const match = new RegExp(`\\b${key}="((?:\\\\.|[^"\\\\])*)"`).exec(jaas)
  return match?.[1]?.replace(/\\(.)/g, '$1')
}
