// Creates the SASL session of each connection from the configs of its listener.

import type { Logger } from '@klamm/base/env'
import { listOf } from '../../config/definition.ts'
import { listenerValue } from '../../config/listeners.ts'
import {
  bearerExchange,
  type Exchange,
  type ExchangeDependencies,
  iamExchange,
  plainExchange,
  scramExchange,
  type TokenChecks,
} from './exchanges.ts'
import { SaslSession, type SaslSessionOptions } from './sasl-session.ts'

export interface AuthenticatorOptions extends ExchangeDependencies {
  /** The token validators of each listener, keyed by listener name. */
  readonly tokenChecks: ReadonlyMap<string, TokenChecks>
  /** The broker's static configs. */
  readonly config: ReadonlyMap<string, string>
  readonly log: Logger
}

type Begin = (needs: ExchangeDependencies) => Exchange

const supportedMechanisms: ReadonlyMap<string, Begin> = new Map([
  ['SCRAM-SHA-512', needs => scramExchange('SCRAM-SHA-512', needs)],
  ['SCRAM-SHA-256', needs => scramExchange('SCRAM-SHA-256', needs)],
  ['PLAIN', plainExchange],
  ['OAUTHBEARER', bearerExchange],
  ['AWS_MSK_IAM', iamExchange],
] satisfies [string, Begin][])

export class Authenticator {
  readonly #options: AuthenticatorOptions
  readonly #byListener = new Map<string, Omit<SaslSessionOptions, 'remoteAddress'>>()

  constructor(options: AuthenticatorOptions) {
    this.#options = options
  }

  begin(listener: string, remoteAddress: string): SaslSession {
    const settings = this.#byListener.getOrInsertComputed(listener, () =>
      this.#settingsOf(listener),
    )
    return new SaslSession({ ...settings, remoteAddress })
  }

  #settingsOf(listener: string): Omit<SaslSessionOptions, 'remoteAddress'> {
    const { config, clock, log } = this.#options
    const value = (name: string): string => listenerValue(config, listener, name) ?? ''
    const { checkToken, checkIamMessage } = this.#options.tokenChecks.get(listener) ?? {}
    const needs = { ...this.#options, checkToken, checkIamMessage }
    const mechanisms = new Map<string, () => Exchange>()
    for (const name of listOf(value('sasl.enabled.mechanisms'))) {
      const begin = supportedMechanisms.get(name)
      if (begin !== undefined) mechanisms.set(name, () => begin(needs))
    }
    return {
      mechanisms,
      maxReauthMs: Number(value('connections.max.reauth.ms')) || Number.POSITIVE_INFINITY,
      failureDelayMs: Number(value('connection.failed.authentication.delay.ms')),
      maxRequestBytes: Number(value('sasl.server.max.receive.size')),
      clock,
      log,
    }
  }
}
