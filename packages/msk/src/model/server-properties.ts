// Parses and validates the broker configs that a user uploads as the `server.properties` of an MSK
// configuration. Also defines MSK's defaults for the configs that the user does not set.

import { Buffer, isUtf8 } from 'node:buffer'
import { ConfigError } from '@klamm/base/env'
import { decodeText } from '@klamm/base/node'
import { checkedConfig } from '@klamm/node/config/config-names'
import { parseLines } from 'dot-properties'
import { badRequest, quoted } from '../errors.ts'

type Configs = Readonly<Record<string, string>>

/**
 * The broker configs that an MSK configuration may set. As on MSK, the service itself manages
 * listeners, security, directories and the limits of the instance type.
 */
const allowed = [
  /^(?:allow\.everyone|auto|compression|default|delete|fetch|group|leader|message|min|num)\./,
  /^(?:offsets?|producer|replica|share|socket|transaction|transactional|unclean)\./,
  /^log\.(?:cleaner|cleanup|flush|index|message|retention|roll|segment)\./,
  /^(?:connections\.max\.idle\.ms|max\.incremental\.fetch\.session\.cache\.slots)$/,
]

/** Configs that MSK accepts for Kafka 3 but that Kafka 4 has removed. Klamm ignores them. */
const obsolete =
  /^zookeeper\.|^leader\.imbalance\.per\.broker\.percentage$|^log\.message\.(?:format\.version|downconversion\.enable)$/

/** Kafka 4 replaced this config with separate limits for past and future timestamps (KIP-937). */
const timestampDifference = 'log.message.timestamp.difference.max.ms'

/**
 * Returns the default broker configs of MSK that differ from Klamm's defaults. It also sets the
 * replication factor of the internal topics to the number of zones.
 */
export function defaultConfigs(zones: number): Configs {
  const [replicas, inSync] = [`${zones}`, `${zones - 1}`]
  return {
    'allow.everyone.if.no.acl.found': 'true',
    'auto.create.topics.enable': 'false',
    'unclean.leader.election.enable': 'true',
    'default.replication.factor': replicas,
    'min.insync.replicas': inSync,
    'offsets.topic.replication.factor': replicas,
    'transaction.state.log.replication.factor': replicas,
    'transaction.state.log.min.isr': inSync,
    'share.coordinator.state.topic.replication.factor': replicas,
    'share.coordinator.state.topic.min.isr': inSync,
  }
}

/**
 * Parses a revision of the stored state. These include uploads that `parseServerProperties` would
 * reject: UTF-16 without a byte order mark, and lines in Latin-1.
 */
export function storedServerProperties(base64: string): Configs {
  const bytes = Buffer.from(base64, 'base64')
  const zerosAt = (parity: number) => bytes.filter((byte, i) => byte === 0 && i % 2 === parity)
  const text = bytes.includes(0)
    ? new TextDecoder(zerosAt(0).length > zerosAt(1).length ? 'utf-16be' : 'utf-16le').decode(bytes)
    : bytes.toString('latin1').replaceAll(/[^\r\n]+/g, line => {
        const own = Buffer.from(line, 'latin1')
        return isUtf8(own) ? own.toString() : line
      })
  return parseServerProperties(Buffer.from(text))
}

/** Parses and validates an upload of `server.properties`. Throws ApiError if it is invalid. */
export function parseServerProperties(bytes: Uint8Array): Configs {
  const name = 'serverProperties'
  try {
    const text = decodeText(bytes, 'the file')
    const pairs = new Map(
      parseLines(text).filter(line => Array.isArray(line)) as [string, string][],
    )
    const difference = pairs.get(timestampDifference)
    pairs.delete(timestampDifference)
    for (const side of ['before', 'after']) {
      const key = `log.message.timestamp.${side}.max.ms`
      if (difference !== undefined && !pairs.has(key)) pairs.set(key, difference)
    }
    const used = [...pairs].filter(([key]) => !obsolete.test(key))
    const configs = Object.fromEntries(used.map(([key, value]) => [key, value.trim()]))
    // Run `checkedConfig` before rejecting configs that the service manages. A misspelled name can
    // fail both checks, and only the error from `checkedConfig` suggests the correct name.
    checkedConfig(configs)
    const [managed] = used.find(([key]) => !allowed.some(pattern => pattern.test(key))) ?? []
    if (managed === undefined) return configs
    throw new ConfigError(`${quoted(managed)} is managed by the service; remove it`)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw badRequest(`${name}: ${error.message.replace(/^config: /, '')}`, name)
  }
}
