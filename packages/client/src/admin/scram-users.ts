// Manages SASL/SCRAM credentials (KIP-554). Passwords are salted and hashed here and never sent.

import { Buffer } from 'node:buffer'
import { AlterUserScramCredentials, DescribeUserScramCredentials } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { errorOf, throwIfFailed } from './results.ts'
import {
  type Deadline,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'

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

function describing(user: string): string {
  return `describing the SCRAM credentials of ${user}`
}

async function requestUsers(
  users: readonly string[],
  { send }: Deadline,
): Promise<Map<string, ScramUser | KafkaError>> {
  const body = { users: users.length === 0 ? null : users.map(name => ({ name })) }
  const response = await send('any', DescribeUserScramCredentials, body)
  throwIfFailed(response, 'describing passwords')
  const found = new Map<string, ScramUser | KafkaError>()
  for (const { user, errorCode, errorMessage, credentialInfos } of response.results) {
    const credentials = credentialInfos.flatMap(({ mechanism, iterations }) => {
      const name = names.find(each => mechanisms[each].code === mechanism)
      return name === undefined ? [] : [{ mechanism: name, iterations }]
    })
    found.set(user, errorOf(errorCode, errorMessage, describing(user)) ?? { user, credentials })
  }
  return found
}

/** Describes the given users, or all users if the list is empty. */
export async function describeScramUsers<O extends ManyOptions>(
  core: ClientCore,
  users: readonly string[] = [],
  options?: O,
): Promise<Results<O, string, ScramUser>> {
  const all =
    users.length > 0
      ? undefined
      : await settleOne(core, 'describing passwords', options, deadline =>
          requestUsers([], deadline),
        )
  const wanted = all === undefined ? [...new Set(users)] : [...all.keys()].sort()
  return settleMany(
    core,
    wanted,
    options,
    { name: describing },
    async (pending, deadline) => all ?? (await requestUsers(pending, deadline)),
  )
}

/** A password to set or delete. */
export interface ScramPassword {
  readonly user: string
  /**
   * Default: every mechanism. A new password also replaces the old one for any other mechanism that
   * the user has, unless the call has an entry for that mechanism.
   */
  readonly mechanism?: ScramMechanism | undefined
  /** Null deletes the user's credential for `mechanism`, or the user if that is omitted. */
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
    if (mechanism === undefined || names.includes(mechanism)) continue
    const rule = `must be ${names.join(' or ')}`
    const message = `the mechanism for the password of ${user} ${rule}, got ${mechanism}`
    throw new KafkaError('ERR_INVALID_ARGUMENT', message)
  }
  const givenByUser = Map.groupBy(passwords, ({ user }) => user)
  const changes = await Promise.all(
    passwords.flatMap(given => {
      const own = givenByUser.get(given.user) ?? []
      const isNamed = (name: ScramMechanism, each: ScramPassword) =>
        (each.mechanism ?? name) === name
      const isImplied = (name: ScramMechanism): boolean =>
        given.password !== null && !own.some(each => isNamed(name, each))
      return names
        .filter(mechanism => isNamed(mechanism, given) || isImplied(mechanism))
        .map(async mechanism => ({
          given,
          mechanism,
          isOnlyIfHeld: isImplied(mechanism),
          upsertion:
            given.password === null ? undefined : await credentialOf(core, given, mechanism),
        }))
    }),
  )
  const nameOf = (user: string): string => `setting the password of ${user}`
  const settings = { name: nameOf }
  return settleMany(core, [...givenByUser.keys()], options, settings, async (pending, deadline) => {
    const isUnsure = changes.some(({ isOnlyIfHeld }) => isOnlyIfHeld)
    const described = isUnsure ? await requestUsers(pending, deadline) : undefined
    const byUser = Map.groupBy(
      changes.filter(
        each => !each.isOnlyIfHeld || mayHold(described?.get(each.given.user), each.mechanism),
      ),
      ({ given }) => given.user,
    )
    const send = async (wanted: typeof changes): Promise<Map<string, string | KafkaError>> => {
      const body = {
        deletions: wanted
          .filter(({ upsertion }) => upsertion === undefined)
          .map(each => ({ name: each.given.user, mechanism: mechanisms[each.mechanism].code })),
        upsertions: wanted.flatMap(({ upsertion }) => upsertion ?? []),
        klammDeclared: [],
      }
      const response = await deadline.send('any', AlterUserScramCredentials, body)
      return new Map<string, string | KafkaError>(
        response.results.map(({ user, errorCode, errorMessage }) => {
          return [user, errorOf(errorCode, errorMessage, nameOf(user)) ?? user]
        }),
      )
    }
    // One request if possible, because a change of the caller's own password ends its login.
    const results = await send(pending.flatMap(user => byUser.get(user) ?? []))
    for (const [user, result] of results) {
      const own = byUser.get(user) ?? []
      if (own.length === 1 || own.some(({ given }) => given !== own[0]?.given)) continue
      // Apache Kafka rejects two changes of one user, and a user may lack one of the mechanisms.
      if (!hasCode(result, 'DUPLICATE_RESOURCE') && !hasCode(result, 'RESOURCE_NOT_FOUND')) continue
      const singles: (string | KafkaError)[] = []
      for (const each of own) singles.push((await send([each])).get(user) ?? result)
      const found = singles.filter(each => !hasCode(each, 'RESOURCE_NOT_FOUND'))
      results.set(user, found.find(each => each !== user) ?? found[0] ?? singles[0] ?? result)
    }
    return results
  })
}

function mayHold(found: ScramUser | KafkaError | undefined, mechanism: ScramMechanism): boolean {
  if (KafkaError.is(found)) return found.code !== 'RESOURCE_NOT_FOUND'
  return found?.credentials.some(each => each.mechanism === mechanism) ?? true
}

function hasCode(result: string | KafkaError, code: KafkaError['code']): boolean {
  return typeof result !== 'string' && result.code === code
}

async function credentialOf({ env }: ClientCore, given: ScramPassword, mechanism: ScramMechanism) {
  const { user, password, iterations = minIterations } = given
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
