// The part of a broker's settings that a client of the peer ports needs.

import { isWildcard, localHostOf } from '@klamm/base/node'
import { readYaml } from '../config/yaml/read-yaml.ts'
import { readEnvironment, type Variables } from './broker-environment.ts'
import { brokerFileSchema, brokerSchema, type TcpAddress } from './broker-schema.ts'
import { credentialsOf, type PeerCredentials } from './broker-settings.ts'
import { combineSources, validated } from './broker-sources.ts'

export interface PeerAccess extends PeerCredentials {
  /** The broker on this host, and the others that the settings name. */
  readonly addresses: readonly TcpAddress[]
}

export interface PeerAccessSources {
  /** The text of a broker's config file. */
  readonly file?: string
  readonly variables: Variables
  readonly warn: (warning: string) => void
  /** Replaces the credentials of the other sources. */
  readonly secret: string | undefined
}

const usualAddress: TcpAddress = { kind: 'tcp', host: '127.0.0.1', port: 9192 }

/** Skips other variables, which may name files that this user cannot read. Throws ConfigError. */
export function readPeerAccess({ file, variables, warn, secret }: PeerAccessSources): PeerAccess {
  const isWanted = (name: string): boolean =>
    /^KLAMM_BROKER_(?:JOIN|VOTERS|PEERS_(?:LISTEN|ADVERTISE))/.test(name) ||
    (secret === undefined && name.startsWith('KLAMM_BROKER_PEERS_'))
  const wanted = Object.fromEntries(Object.entries(variables).filter(([name]) => isWanted(name)))
  const inFile = file === undefined ? undefined : readYaml(file, 'broker', brokerFileSchema())
  const sources = {
    environment: readEnvironment(wanted, warn),
    ...(inFile && { file: { ...inFile, id: undefined } }),
  }
  const { peers, join, voters } = combineSources(sources)
  const schema = brokerSchema.pick({ peers: true, join: true, voters: true })
  const { peers: given = {}, ...others } = validated(schema, { peers, join, voters }, sources)
  const named = [...(others.join ?? []), ...Object.values(others.voters ?? {})]
  const own = given.listen ?? given.advertise
  const local = own && isWildcard(own.host) ? { ...own, host: localHostOf(own.host) } : own
  const addresses = [...(local ? [local] : []), ...named]
  return {
    ...(secret === undefined ? credentialsOf(given) : credentialsOf({ secret })),
    addresses: addresses.length > 0 ? addresses : [usualAddress],
  }
}
