// Finds the peers' credentials and addresses for a command: in its own flags and variables, in a
// broker's config file, or in the variables of the broker on this host.

import { ConfigError } from '@klamm/base/env'
import { readTextFile } from '@klamm/base/node'
import { type PeerAccess, readPeerAccess } from '@klamm/node/settings/peer-access'
import { parseConfigFile, warn } from './config-file.ts'
import { brokerCredentialsVariable } from './variables.ts'

/** Plain data, so that it can be sent to a thread. */
export interface PeerLogin extends PeerAccess {
  /** Where the credentials come from, for error messages. Undefined if there are none. */
  readonly source: string | undefined
  /** From the data directory of a private broker. */
  readonly portSecret?: string | undefined
}

export interface PeerFlags {
  readonly peersSecretFile?: string
  readonly brokerConfig?: string
}

/** The shortest `peers.secret`. */
const minSecretLength = 32

/** Throws ConfigError. */
export function peerLoginOf({ peersSecretFile, brokerConfig }: PeerFlags): PeerLogin {
  const own = ownSecret(peersSecretFile)
  const sources = { variables: process.env, warn, secret: own?.secret }
  const access =
    brokerConfig === undefined
      ? readPeerAccess(sources)
      : parseConfigFile(brokerConfig, file => readPeerAccess({ ...sources, file }))
  const hasCredentials = (access.secrets ?? access.tls) !== undefined
  const source = own?.source ?? brokerCredentialsVariable() ?? brokerConfig
  return { ...access, source: hasCredentials ? source : undefined }
}

function ownSecret(file: string | undefined): { secret: string; source: string } | undefined {
  const source = file || 'KLAMM_PEERS_SECRET'
  const secret = file ? readTextFile(file).trim() : process.env[source] || undefined
  if (secret === undefined) return undefined
  if (secret.length >= minSecretLength) return { secret, source }
  throw new ConfigError(
    `${source} does not hold a peers.secret: it has ${secret.length} characters, expected at ` +
      `least ${minSecretLength}`,
  )
}
