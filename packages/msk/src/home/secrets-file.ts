// The secrets file, which stands in for AWS Secrets Manager: a YAML or JSON map from secret names
// to `{ username, password }`. To avoid leaking passwords, error messages never include a value
// from the file, and include a key only if it is a valid secret name.

import { ConfigError, type Logger } from '@klamm/base/env'
import { fileVersion, readTextFile } from '@klamm/base/node'
import { parseYamlDocument } from '@klamm/node/config/yaml/document'
import { valuesOf } from '@klamm/node/config/yaml/values'
import { z } from 'zod'

export interface ScramUser {
  readonly name: string
  readonly password: string
}

/**
 * MSK requires the `AmazonMSK_` prefix. The rest may contain any character that Secrets Manager
 * allows in a name.
 */
const secretName = /^AmazonMSK_[\w/+=.@-]{0,500}$/

const secretArn = /^arn:[\w-]+:secretsmanager:[\w-]+:\d*:secret:(.+)$/

const secretSchema = z.strictObject({
  username: z.string().trim().min(1),
  password: z.string().min(1),
})

/**
 * Invisible characters. They can get into a name through copy and paste, and they make the name
 * impossible to type.
 */
const invisible = /[\p{Cc}\p{Cf}\u00a0]/u

const example = 'AmazonMSK_alice: { username: alice, password: ... }'

/**
 * Parses the secrets file and returns the users, keyed by secret name. Throws ConfigError if the
 * text is invalid.
 */
export function parseSecrets(text: string): ReadonlyMap<string, ScramUser> {
  // Reject `//` comments and Markdown code fences here. The YAML parser would read such a line as
  // text, and report a syntax error somewhere else.
  const foreign = text.split('\n').findIndex(line => /^\s*(?:\/\/|```)/.test(line))
  if (foreign >= 0) {
    throw new ConfigError(`line ${foreign + 1} is not YAML or JSON; remove it, or begin it with #`)
  }
  const schema = z.toJSONSchema(z.record(z.string(), secretSchema), { io: 'input' })
  const values = valuesOf(parseYamlDocument(text), schema)
  if (typeof values !== 'object' || values === null || Array.isArray(values)) {
    throw new ConfigError(`the file must be a map of secrets, such as '${example}'`)
  }
  return new Map(
    Object.entries(values).map(([key, value], i) => {
      const name = secretArn.exec(key)?.[1] ?? key
      if (!secretName.test(name)) {
        const rule = `must be a secret name that begins with AmazonMSK_, as in '${example}'`
        throw new ConfigError(`key ${i + 1} ${rule}`)
      }
      const { data, error } = secretSchema.safeParse(value)
      if (data === undefined) {
        const [field] = error.issues[0]?.path ?? []
        throw new ConfigError(
          field === undefined
            ? `${name} must have a username and a password, and no other keys`
            : `${name}: ${String(field)} must be set, and must not be empty`,
        )
      }
      if (invisible.test(data.username)) {
        throw new ConfigError(`${name}: the username has an invisible character; type it again`)
      }
      return [name, { name: data.username, password: data.password }]
    }),
  )
}

export class SecretsFile {
  readonly #path: string
  readonly #log: Logger
  #version: string
  #users: ReadonlyMap<string, ScramUser>

  /** Loads the secrets file. Throws ConfigError if the file is unreadable or invalid. */
  constructor(path: string, log: Logger) {
    this.#path = path
    this.#log = log
    this.#version = fileVersion(path)
    this.#users = this.#read()
  }

  /**
   * Returns the SCRAM user stored in the secret with the given ARN. Reloads the file first if it
   * has changed. If the changed file is invalid, the previously loaded secrets remain in use.
   */
  userOf(arn: string): ScramUser | undefined {
    this.#reload()
    const name = secretArn.exec(arn)?.[1] ?? ''
    // Secrets Manager appends a hyphen and six random characters to the name in an ARN.
    return this.#users.get(name) ?? this.#users.get(name.replace(/-[A-Za-z0-9]{6}$/, ''))
  }

  hasUser(name: string): boolean {
    return [...this.#users.values()].some(user => user.name === name)
  }

  #reload(): void {
    const version = fileVersion(this.#path)
    if (version === this.#version) return
    this.#version = version
    try {
      this.#users = this.#read()
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      const reason = error.message
      this.#log.warn('reloading the secrets file failed; keeping the old secrets', { reason })
    }
  }

  #read(): ReadonlyMap<string, ScramUser> {
    const text = readTextFile(this.#path)
    try {
      return parseSecrets(text)
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      throw new ConfigError(`${this.#path}: ${error.message}`, { cause: error })
    }
  }
}
