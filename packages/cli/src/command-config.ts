// Reads a command's TLS and SASL options from the properties file given with --command-config, as
// Kafka's own tools do. librdkafka's property names are accepted as well.

import { ConfigError } from '@klamm/base/env'
import { readTextFile, type TlsConnectOptions } from '@klamm/base/node'
import type { KafkaOptions } from '@klamm/client'
import { identityOptions, negotiationOptions, trustOptions } from '@klamm/node/tls'
import { type Properties, readClientProperties } from './client-properties.ts'
import { warn } from './config-file.ts'
import { iamSasl } from './iam-sasl.ts'
import { jaasOptions } from './jaas-config.ts'
import { unusedProperties } from './unused-properties.ts'

type SecurityOptions = Pick<KafkaOptions, 'ssl' | 'sasl'>

const protocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']
const mechanisms = 'PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM'

/**
 * Maps a Kafka config name to the property names that can set it in a `--command-config` file. The
 * first property in the list that has a value is used.
 */
const sources: Readonly<Record<string, readonly string[]>> = {
  'ssl.truststore.certificates': ['ssl.truststore.certificates', 'ssl.ca.pem'],
  'ssl.truststore.location': ['ssl.truststore.location', 'ssl.ca.location'],
  'ssl.keystore.key': ['ssl.keystore.key', 'ssl.key.pem', 'ssl.key.location'],
  'ssl.keystore.certificate.chain': [
    'ssl.keystore.certificate.chain',
    'ssl.certificate.pem',
    'ssl.certificate.location',
  ],
}

/** Throws ConfigError, whose message names the key and never includes a secret. */
export function readCommandConfig(path: string, onWarning = warn): SecurityOptions {
  const { properties, keys } = readClientProperties(path)
  try {
    const given = properties.get('security.protocol') ?? 'PLAINTEXT'
    const protocol = given.toUpperCase()
    if (!protocols.includes(protocol)) {
      const expected = `one of ${protocols.join(', ')}`
      throw new ConfigError(`security.protocol must be ${expected}, got ${firstWord(given)}`)
    }
    for (const warning of unusedProperties(keys, protocol)) onWarning(`${path}: ${warning}`)
    return {
      ...(protocol.endsWith('SSL') ? { ssl: sslOf(properties) } : {}),
      ...(protocol.startsWith('SASL') ? { sasl: saslOf(properties) } : {}),
    }
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ConfigError(`${path}: ${error.message}`, { cause: error })
  }
}

/**
 * Quotes the first word of a property value for an error message. The rest could reveal a password,
 * because a stray backslash at the end of a line joins the next line to the value.
 */
function firstWord(value: string): string {
  const [word = ''] = /^[^\s=:]{0,40}/.exec(value) ?? []
  return word === value ? `'${word}'` : `'${word}' followed by other text`
}

function sslOf(properties: Properties): TlsConnectOptions {
  const nameOf = (name: string): string => sources[name]?.find(key => properties.get(key)) ?? name
  const value = (name: string): string | undefined => {
    const key = nameOf(name)
    const given = properties.get(key) || undefined
    // In librdkafka, `ssl.ca.location=probe` means: use the system's CA certificates.
    if (given === undefined || (key === 'ssl.ca.location' && given === 'probe')) return undefined
    return key.endsWith('.location') && !name.endsWith('.location') ? readTextFile(given) : given
  }
  const config = Object.assign(value, { nameOf, prefersText: true })
  // Kafka turns hostname verification off with an empty value, librdkafka with `none`.
  const identification = properties.get('ssl.endpoint.identification.algorithm') ?? 'https'
  const isAnyHost = ['', 'none'].includes(identification.toLowerCase())
  return {
    ...trustOptions(config),
    ...identityOptions(config),
    ...negotiationOptions(config, () => {}),
    ...(isAnyHost && { checkServerIdentity: () => undefined }),
  }
}

function saslOf(properties: Properties): NonNullable<KafkaOptions['sasl']> {
  const mechanism = properties.get('sasl.mechanism') ?? properties.get('sasl.mechanisms')
  const required = (option: string): string => {
    const value =
      properties.get(`sasl.${option}`) ??
      jaasOptions(properties.get('sasl.jaas.config') ?? '').get(option)
    if (value !== undefined) return value
    throw new ConfigError(`${mechanism} needs sasl.${option}, or ${option} in sasl.jaas.config`)
  }
  const name = mechanism?.toLowerCase()
  const iam = iamSasl(name, properties)
  if (iam !== undefined) return iam
  switch (name) {
    case 'plain':
    case 'scram-sha-256':
    case 'scram-sha-512':
      return { mechanism: name, username: required('username'), password: required('password') }
    case 'oauthbearer': {
      const value = required('token')
      return { mechanism: name, oauthBearerProvider: () => ({ value }) }
    }
    case undefined:
      throw new ConfigError(
        `sasl.mechanism must be set to ${mechanisms}; Kafka's default, GSSAPI, is not supported`,
      )
    default:
      throw new ConfigError(
        `sasl.mechanism must be ${mechanisms}, got ${firstWord(mechanism ?? '')}`,
      )
  }
}
