// The option `oauth` of a test cluster: the brokers' configs, and tokens that expire. The brokers
// validate these tokens as they do in production.

import { ConfigError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { listenerValue } from '@klamm/broker/config'
import type { Cluster } from '@klamm/cluster/internal/cluster'
import { checkedOptions, checkInteger, reject } from '@klamm/cluster/internal/faults/checks'
import { type ClusterSpec, checkSpec } from '@klamm/cluster/internal/spec'
import { mechanismsOf } from '@klamm/node/config/iam-listeners'
import { tokenIssuer } from './token-issuer.ts'

/** Options of a test cluster's `oauthToken`. */
export interface OauthTokenOptions {
  /** The name of the principal. Default: `test`. */
  readonly user?: string | undefined
  /** The expiry is rounded up to a whole second. With 0 the token has expired. Default: 1 hour. */
  readonly lifetimeMs?: number | undefined
}

/** A token that an `oauthBearerProvider` can return. */
export interface OauthToken {
  /** The signed JWT. */
  readonly value: string
  /** In ms since the epoch, on the cluster's clock. */
  readonly expiresAt: number
}

/** @inline */
export interface OauthHelpers {
  /** Issues a token for SASL/OAUTHBEARER. Rejects with ConfigError without the option `oauth`. */
  oauthToken(options?: OauthTokenOptions): Promise<OauthToken>
}

/** The issuer and the audience of every token. */
const testName = 'klamm-test'
const issuerConfig = 'sasl.oauthbearer.expected.issuer'

/** The defaults for the `config` of `spec`. Rejects with ConfigError if no token could be used. */
export async function oauthConfig(
  spec: ClusterSpec,
  { oauth, from }: { readonly oauth?: unknown; readonly from?: unknown },
): Promise<Record<string, string>> {
  if (oauth !== true) reject('oauth', 'true or false', oauth)
  if (from !== undefined) {
    throw new ConfigError(
      'oauth cannot be combined with from: a copy inherits it from its snapshot',
    )
  }
  const trust = {
    [issuerConfig]: testName,
    'sasl.oauthbearer.expected.audience': testName,
    'sasl.oauthbearer.jwks.endpoint.url': (await tokenIssuer()).jwksUrl,
  }
  const taken = Object.keys(trust).find(name => spec.config?.[name] !== undefined)
  if (taken !== undefined) throw new ConfigError(`oauth sets ${taken}: remove it from config`)
  const { host = '127.0.0.1', port = 0, subnets } = spec
  const at = String(host).includes(':') ? `[${host}]` : host
  const passwords = listenerValue(new Map(), 'SASL_PLAINTEXT', 'sasl.enabled.mechanisms')
  const defaults = {
    ...trust,
    listeners: `SASL_PLAINTEXT://${subnets === undefined ? at : ''}:${port}`,
    'sasl.enabled.mechanisms': `OAUTHBEARER,${passwords}`,
    // Kafka's default would accept a token for 30 s after its expiry.
    'sasl.oauthbearer.clock.skew.seconds': '0',
  }
  const { listeners, config } = checkSpec({ ...spec, config: { ...defaults, ...spec.config } })
  if (listeners.some(plan => mechanismsOf(plan, config).includes('OAUTHBEARER'))) return defaults
  throw new ConfigError(
    'oauth needs a SASL listener with OAUTHBEARER: check listeners and sasl.enabled.mechanisms',
  )
}

export function oauthHelpers(
  cluster: Cluster,
  configNow: () => ReadonlyMap<string, string>,
): OauthHelpers {
  return {
    async oauthToken(options = {}) {
      if (configNow().get(issuerConfig) !== testName) {
        throw new ConfigError('OAuth is off: start the cluster with oauth: true (--oauth)')
      }
      checkedOptions('oauthToken()', options, ['user', 'lifetimeMs'])
      const { user = 'test', lifetimeMs = 3_600_000 } = options
      if (typeof user !== 'string' || user === '') reject('user', 'a non-empty string', user)
      checkInteger('lifetimeMs', lifetimeMs, 0)
      const issuer = await tokenIssuer()
      const nowMs = (cluster.inlineTime()?.clock ?? nodeClock).wallMs()
      const iat = Math.floor(nowMs / 1_000)
      const exp = lifetimeMs === 0 ? iat : Math.ceil((nowMs + lifetimeMs) / 1_000)
      const value = issuer.sign({ iss: testName, aud: testName, sub: user, iat, exp })
      return { value, expiresAt: exp * 1_000 }
    },
  }
}
