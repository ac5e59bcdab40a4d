// Manages SASL/SCRAM credentials (KIP-554). Passwords are salted and hashed here and never sent.

import { Buffer } from 'node:buffer'
import { AlterUserScramCredentials, DescribeUserScramCredentials } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { errorOf } from './results.ts'
import { type ManyOptions, type Results, settleMany, settleOne } from './retry-loop.ts'

const mechanisms = {
  'scram-sha-256': { code: 1, hash: 'SHA-256', bits: 256 },
  'scram-sha-512': { code: 2, hash: 'SHA-512', bits: 512 },
} as const

/** The hash function of a SCRAM credential, by the name of its SASL mechanism. */
export type ScramMechanism = keyof typeof mechanisms

const names = Object.keys(mechanisms) as ScramMechanism[]

/** The minimum iteration count that Kafka accepts. */
const minIterations = 4_096
const saltBytes = 16

/** A user and the mechanisms for which the user has a password. */
export interface ScramUser {
  readonly user: string
  readonly credentials: readonly {
    readonly mechanism: ScramMechanism
    readonly iterations: number
  }[]
}

/** Describes the given users, or all users if the list is empty. */
export async function describeScramUsers<O extends ManyOptions>(
  core: ClientCore,
  users: readonly string[] = [],
  options?: O,
): Promise<Results<O, string, ScramUser>> {
  const nameOf = (user: string): string => `describing the SCRAM credentials of ${user}`
  const found = new Map<string, ScramUser | KafkaError>()
  const ask = async (wanted: readonly string[], signal?: AbortSignal, timeoutMs?: number) => {
    const body = { users: wanted.length === 0 ? null : wanted.map(name => ({ name })) }
    const sent = { signal, timeoutMs }
    const response = await core.brokers.request('any', DescribeUserScramCredentials, body, sent)
    const whole = errorOf(response.errorCode, response.errorMessage, 'describing passwords')
    if (whole !== undefined) throw whole
    for (const { user, errorCode, errorMessage, credentialInfos } of response.results) {
      const credentials = credentialInfos.flatMap(({ mechanism, iterations }) => {
        const name = names.find(each => mechanisms[each].code === mechanism)
        return name === undefined ? [] : [{ mechanism: name, iterations }]
      })
      found.set(user, errorOf(errorCode, errorMessage, nameOf(user)) ?? { user, credentials })
    }
  }
  if (users.length === 0) {
    const { signal, timeoutMs } = options ?? {}
    await settleOne(core, 'describing passwords', { signal, timeoutMs }, ({ remainingMs }) =>
      ask([], signal, remainingMs()),
    )
  }
  const wanted = users.length === 0 ? [...found.keys()].sort() : [...new Set(users)]
  return settleMany(core, wanted, options, { name: nameOf }, async (pending, deadline) => {
    if (users.length > 0) await ask(pending, deadline.signal, deadline.remainingMs())
    return found
  })
}

/** A password to set or delete. */
export interface ScramPassword {
  readonly user: string
  readonly mechanism: ScramMechanism
  /** Null deletes the user's credential for this mechanism. */
  readonly password: string | null
  /**
   * The PBKDF2 iteration count. More iterations slow down both brute-force attacks on the password
   * and authentication. Default and minimum: 4,096.
   */
  readonly iterations?: number | undefined
}

/** Sets or deletes the given passwords, and resolves with the names of their users. */
export async function alterScramUsers<O extends ManyOptions>(
  core: ClientCore,
  passwords: readonly ScramPassword[],
  options?: O,
): Promise<Results<O, string, string>> {
  for (const { user, mechanism } of passwords) {
    if (names.includes(mechanism)) continue
    const rule = `must be ${names.join(' or ')}`
    const message = `the mechanism for the password of ${user} ${rule}, got ${mechanism}`
    throw new KafkaError('ERR_INVALID_ARGUMENT', message)
  }
  const byUser = Map.groupBy(passwords, ({ user }) => user)
  const nameOf = (user: string): string => `setting the password of ${user}`
  const salted = new Map(
    await Promise.all(
      passwords
        .filter(each => each.password !== null)
        .map(async each => [each, await credentialOf(core, each)] as const),
    ),
  )
  const settings = { name: nameOf }
  return settleMany(core, [...byUser.keys()], options, settings, async (pending, deadline) => {
    const wanted = pending.flatMap(user => byUser.get(user) ?? [])
    const body = {
      deletions: wanted
        .filter(({ password }) => password === null)
        .map(({ user, mechanism }) => ({ name: user, mechanism: mechanisms[mechanism].code })),
      upsertions: wanted.flatMap(each => salted.get(each) ?? []),
      klammDeclared: [],
    }
    const sent = { signal: deadline.signal, timeoutMs: deadline.remainingMs() }
    const response = await core.brokers.request('any', AlterUserScramCredentials, body, sent)
    return new Map<string, string | KafkaError>(
      response.results.map(({ user, errorCode, errorMessage }) => {
        return [user, errorOf(errorCode, errorMessage, nameOf(user)) ?? user]
      }),
    )
  })
}

async function credentialOf({ env }: ClientCore, given: ScramPassword) {
  const { user, mechanism, password, iterations = minIterations } = given
  if (!Number.isSafeInteger(iterations) || iterations < minIterations) {
    const rule = `must be an integer of at least ${minIterations}`
    const message = `iterations for the password of ${user} ${rule}, got ${iterations}`
    throw new KafkaError('ERR_INVALID_ARGUMENT', message)
  }
  const { code, hash, bits } = mechanisms[mechanism]
  const salt = Buffer.from(env.random.bytes(saltBytes))
  const { subtle } = globalThis.crypto
  const key = await subtle.importKey('raw', Buffer.from(password ?? ''), 'PBKDF2', false, [
    'deriveBits',
  ])
  const derived = await subtle.deriveBits({ name: 'PBKDF2', hash, salt, iterations }, key, bits)
  const saltedPassword = new Uint8Array(derived)
  return { name: user, mechanism: code, iterations, salt, saltedPassword }
}
