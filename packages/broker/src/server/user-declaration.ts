// At a broker's start, applies what has changed in the `users` of its settings since the cluster
// last saw them (docs/internals/design/security.md#declared-users).

import { Buffer } from 'node:buffer'
import { type Env, Notifier, TaskScope, TimeoutError } from '@klamm/base/env'
import { AlterUserScramCredentials, errorCodes, isPasswordOf } from '@klamm/protocol'
import {
  type DeclarationChange,
  type MetadataImage,
  markOf,
  type PasswordMark,
  readMark,
  scramMechanisms,
  storedDeclaration,
  type UserCredential,
} from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { ControllerChannel } from '../network/controller-channel.ts'
import { isPasswordRight } from '../security/authentication/exchanges.ts'
import type { DeclaredUser } from '../security/authentication/new-users.ts'

export interface UserDeclarationOptions {
  readonly env: Pick<Env, 'clock' | 'log' | 'secrets'>
  readonly users: readonly DeclaredUser[]
  /** The credentials of `users`. */
  readonly credentials: readonly UserCredential[]
  readonly controller: Pick<ControllerChannel, 'request'>
  readonly image: () => MetadataImage
  /** Whether the metadata includes all that was committed before the start. */
  readonly isOpen: () => boolean
  /** Called when the cluster has the declaration. */
  readonly onApplied?: (() => void) | undefined
  readonly onFailure: (error: unknown) => void
}

/** How long the broker waits for a response and for its effect, and before it asks again, in ms. */
const waitMs = { response: 5_000, effect: 1_000, retry: 5_000 }

export class UserDeclaration implements MetadataPublisher, AsyncDisposable {
  readonly name = 'user declaration'
  readonly #options: UserDeclarationOptions
  readonly #scope: TaskScope
  readonly #changed: Notifier
  readonly #tried = Promise.withResolvers<void>()
  #hasBegun = false

  constructor(options: UserDeclarationOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    this.#changed = new Notifier(options.env.clock)
    // A start without `users` declares nothing, and must not delete every user.
    if (options.users.length === 0) this.#tried.resolve()
  }

  /** Resolves after the first attempt, because a controller of the last release ignores it. */
  get tried(): Promise<void> {
    return this.#tried.promise
  }

  publish({ before, after }: Parameters<MetadataPublisher['publish']>[0]): void {
    const { users, isOpen } = this.#options
    if (users.length === 0) return
    if (storedDeclaration(before) !== storedDeclaration(after)) this.#changed.notify()
    if (this.#hasBegun || !isOpen()) return
    this.#hasBegun = true
    this.#scope.spawn(this.name, signal =>
      this.#apply(signal).then(this.#options.onApplied).finally(this.#tried.resolve),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#hasBegun = true
    this.#tried.resolve()
    await this.#scope[Symbol.asyncDispose]()
  }

  /** Ends when the declaration is stored, so brokers with different ones do not take turns. */
  async #apply(signal: AbortSignal): Promise<void> {
    const { image, env } = this.#options
    for (;;) {
      const seen = storedDeclaration(image())
      const changes = await this.#changes(image(), signal)
      if (changes.length === 0) return
      const isStale = (): boolean => storedDeclaration(image()) !== seen
      while (!isStale()) {
        await this.#send(changes, signal)
        if (isStale() || (await this.#changed.wait(waitMs.effect, signal))) break
        this.#tried.resolve()
        await this.#changed.wait(waitMs.retry, signal)
      }
      const stored = storedDeclaration(image())
      if (changes.some(({ user, after }) => stored.get(user) !== after)) continue
      const users = changes.filter(each => !each.after || each.credentials.length > 0)
      if (users.length > 0)
        env.log.info('applied the changes in users', { users: users.map(({ user }) => user) })
      return
    }
  }

  async #changes(image: MetadataImage, signal: AbortSignal): Promise<DeclarationChange[]> {
    const { users, credentials, env } = this.#options
    const stored = storedDeclaration(image)
    // Without a stored declaration, a difference may be a later change at run time. Undoing that
    // would bring back a deleted user or a leaked password.
    const isUnknown = stored.size === 0 && !image.users.isEmpty
    const passwords = new Map(users.map(({ name, password }) => [name, password]))
    const byUser = Map.groupBy(credentials, ({ user }) => user)
    const changes: DeclarationChange[] = []
    for (const [user, password] of passwords) {
      const own = byUser.get(user)?.slice(-scramMechanisms.length) ?? []
      const credential = own.find(({ mechanism }) => mechanism === 'SCRAM-SHA-512')?.credential
      const [before, after] = [stored.get(user), credential && markOf(credential)]
      if (before === after || (before && (await this.#matches(readMark(before), password, signal))))
        continue
      changes.push({ user, before, after, credentials: isUnknown ? [] : own })
      if (!isUnknown) continue
      if (await isPasswordRight(image.users, env.secrets, { user, password }, signal)) continue
      const advice = 'to apply it, change the password in users once more and restart'
      env.log.warn(`the cluster does not have this user's password in users: ${advice}`, { user })
    }
    for (const [user, before] of stored)
      if (!passwords.has(user)) changes.push({ user, before, after: undefined, credentials: [] })
    return changes
  }

  async #matches(mark: PasswordMark, password: string, signal: AbortSignal): Promise<boolean> {
    const verifier = {
      iterations: mark.iterations,
      salt: Buffer.from(mark.salt, 'base64'),
      storedKey: Buffer.from(mark.storedKey, 'base64'),
      serverKey: new Uint8Array(),
    }
    const salted = await this.#options.env.secrets.salted('sha512', password, verifier, signal)
    return isPasswordOf('SCRAM-SHA-512', verifier, salted)
  }

  async #send(changes: readonly DeclarationChange[], signal: AbortSignal): Promise<void> {
    const klammDeclared = changes.map(({ user, before, after, credentials }) => ({
      name: user,
      before: before ?? null,
      after: after ?? null,
      credentials: credentials.map(({ mechanism, credential }) => {
        return { mechanism: scramMechanisms.indexOf(mechanism) + 1, ...credential }
      }),
    }))
    const request = { deletions: [], upsertions: [], klammDeclared }
    // The response has no error code of its own. The metadata shows the result.
    const how = { timeoutMs: waitMs.response, signal, errorOf: () => errorCodes.NONE }
    await this.#options.controller
      .request(AlterUserScramCredentials, 0, request, how)
      .catch((error: unknown) =>
        error instanceof TimeoutError ? undefined : Promise.reject(error),
      )
  }
}
