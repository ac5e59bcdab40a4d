// Reads, checks and writes the spec of a provisioned cluster.

import { ConfigError } from '@klamm/base/env'
import { checkSpec } from '@klamm/cluster/internal/spec'
import { withBackupUrl } from '@klamm/node/config/backup-option'
import { checkedConfig, checkTopicConfig } from '@klamm/node/config/config-names'
import { readYaml } from '@klamm/node/config/yaml/read-yaml'
import { validationError } from '@klamm/node/config/yaml/validation-error'
import { stringify } from 'yaml'
import { isSecretConfig } from './plan/plan-steps.ts'
import { isUnauthenticated, listenerName, startSpec } from './plan/settings.ts'
import {
  type CheckedProvision,
  namePattern,
  nameRule,
  type ProvisionSpec,
  provisionJsonSchema,
  schema,
} from './spec-schema.ts'
import { hiddenValue, isRejected, withoutStoredUnsupportedConfigs } from './stored-configs.ts'

type StoredSpec = Omit<ProvisionSpec, 'users'>

/**
 * Validates a spec. If it is invalid, throws a ConfigError with the problem, its location and a
 * suggested correction. An unsupported config that is already in the cluster's `stored` spec is
 * dropped instead of rejected.
 */
export function checkProvision(spec: ProvisionSpec, stored?: StoredSpec): CheckedProvision {
  const parsed = schema.safeParse(spec)
  if (!parsed.success) {
    const input = { ...spec, backup: withBackupUrl(spec?.backup) }
    throw validationError(parsed.error.issues, input, provisionJsonSchema())
  }
  parsed.data.config = withoutStoredUnsupportedConfigs(parsed.data.config, stored?.config ?? {})
  const { topics, users, acls, access, config } = parsed.data
  checkedConfig(config)
  for (const [i, topic] of topics.entries()) checkTopicConfig(`topics.${i}.config`, topic.config)
  if (isUnauthenticated(access.listeners) && users.length + acls.length > 0) {
    throw new ConfigError(
      'access.listeners: users and acls require a listener with authentication (SASL or SSL)',
    )
  }
  // Check the names in `access.listeners` for duplicates only if `config.listeners` is not set.
  // `config.listeners` overrides those listeners, so their names would not be used.
  const named = config.listeners === undefined ? access.listeners : []
  for (const [what, names] of [
    ['access.listeners', access.listeners.map(each => `port ${each.port}`)],
    ['access.listeners', named.map(each => `the name ${listenerName(each)}`)],
    ['topics', topics.map(({ name }) => name)],
    ['users', users.map(({ name }) => name)],
  ] as const) {
    const seen = new Set<string>()
    for (const name of names) {
      if (seen.has(name)) throw new ConfigError(`${what}: ${name} is listed twice`)
      seen.add(name)
    }
  }
  checkFeasible(parsed.data)
  const { size: volume, autoExpand: growth } = parsed.data.storage
  if (growth !== undefined && growth.maximum < volume) {
    throw new ConfigError('storage.autoExpand.maximum must be at least storage.size')
  }
  return parsed.data
}

/** Validates the last applied spec, as stored in provision.json. */
export function checkStored(stored: StoredSpec): CheckedProvision {
  // A spec of 0.9.0 lacks `lease`, and could then be neither started nor replaced.
  const { backup: given } = stored
  const isRestoring = typeof given === 'object' && given.restoreIfEmpty
  const backup = isRestoring ? { ...given, lease: false } : given
  return checkProvision({ ...stored, backup, users: [] }, stored)
}

/** Checks that the spec is feasible: enough brokers for the replicas, a keystore for TLS. */
function checkFeasible(spec: CheckedProvision): void {
  const { network, brokersPerZone, access, topics } = spec
  const brokers = Object.keys(network.subnets).length * brokersPerZone
  const wide = topics.find(({ replicas = 0 }) => replicas > brokers)
  if (wide !== undefined) {
    const { name, replicas } = wide
    throw new ConfigError(
      `topics: ${name}: ${replicas} replicas need ${replicas} brokers, but the cluster has ${brokers}`,
    )
  }
  const secured = access.listeners.find(({ protocol }) => protocol.endsWith('SSL'))
  if (secured !== undefined && access.tls === undefined) {
    throw new ConfigError(`access.tls: a keystore must be set for the ${secured.protocol} listener`)
  }
  const plain = access.listeners.find(({ protocol, sasl }) => sasl && !protocol.startsWith('SASL'))
  if (plain !== undefined) {
    const rule = 'a listener with sasl must use SASL_PLAINTEXT or SASL_SSL'
    throw new ConfigError(`access.listeners: ${rule}, got ${plain.protocol}`)
  }
  const { config } = checkSpec(startSpec(spec, 'data'))
  const hasIssuer = [...config.keys()].some(name => name.endsWith('oauthbearer.jwks.endpoint.url'))
  const enabled = access.listeners.flatMap(({ sasl = access.sasl }) => sasl)
  if (enabled.includes('OAUTHBEARER') && !access.iam?.keys && !access.iam?.anyKey && !hasIssuer) {
    throw new ConfigError(
      'access: OAUTHBEARER needs access.iam.keys, or sasl.oauthbearer.jwks.endpoint.url in config',
    )
  }
}

/**
 * Throws ConfigError if the new spec makes a change that an existing cluster does not allow.
 * `before` is the last applied spec.
 */
export function checkChange(
  before: StoredSpec | undefined,
  { network, storage }: CheckedProvision,
): void {
  if (before === undefined) return
  const old = checkStored(before)
  if (JSON.stringify(old.network.subnets) !== JSON.stringify(network.subnets)) {
    throw new ConfigError(
      'network.subnets: the subnets cannot be changed after the cluster is created',
    )
  }
  if (storage.size < old.storage.size) {
    throw new ConfigError(
      `storage.size: volumes cannot shrink, so the size must be at least ${before.storage.size} ` +
        `(${old.storage.size} bytes), got ${storage.size} bytes`,
    )
  }
}

/**
 * Returns the spec without secrets, as it is stored and shown. To apply the result again, add the
 * passwords back.
 */
export function withoutSecrets(spec: ProvisionSpec): Omit<ProvisionSpec, 'users'> {
  const { users = [], config = {}, ...others } = spec
  const shown = Object.entries(config).flatMap(([name, value]) => {
    // The MSK server passes it at each start.
    if (name === 'klamm.queue.warning') return []
    if (!isSecretConfig(name)) return [[name, value] as const]
    return isRejected(name, value) ? [[name, hiddenValue] as const] : []
  })
  return {
    ...others,
    ...(shown.length === 0 ? {} : { config: Object.fromEntries(shown) }),
    ...(users.length === 0 ? {} : { users: users.map(({ name }) => ({ name })) }),
  }
}

/**
 * Throws ConfigError if a cluster name is invalid. The check matters because the name is used as
 * the name of a directory, which is deleted with the cluster.
 */
export function checkName(name: string): void {
  if (name === '') throw new ConfigError('name is required')
  if (!namePattern.test(name)) throw new ConfigError(`name ${nameRule}, got '${name.slice(0, 80)}'`)
}

/**
 * Parses the text of a cluster.yaml file, and throws ConfigError if that fails. Call
 * `checkProvision` to validate the result.
 */
export function parseProvision(text: string): ProvisionSpec {
  const spec = readYaml(text, 'cluster', provisionJsonSchema()) as ProvisionSpec
  // Correct variants such as `user:alice` to `User:alice`. Principals are case-sensitive, so a DENY
  // rule with a lower-case `user:` would silently match no one.
  for (const acl of Array.isArray(spec.acls) ? spec.acls : []) {
    if (typeof acl?.principal !== 'string') continue
    acl.principal = acl.principal.replace(/^user\s*:\s*/i, 'User:')
  }
  return spec
}

/** Serializes a spec as YAML. */
export function textOfProvision(spec: object): string {
  return stringify(spec).trimEnd()
}
