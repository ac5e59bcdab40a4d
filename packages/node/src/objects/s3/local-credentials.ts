// Keys for S3 from a file or a command. No error repeats their contents.

import { nodeModule, readTextFile } from '@klamm/base/node'
import { awsSections } from '../../config/aws-ini.ts'

interface Keys {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken: string | undefined
  /** In ms since the epoch. */
  readonly expiration?: number | undefined
}

const commandTimeoutMs = 12_000
const maxOutputBytes = 64 * 1024
const keySettings = /^aws_(?:access_key_id|secret_access_key|session_token)$/i

/** Reads AWS's shared credentials file, or the JSON of `keysInJson`. */
export function keysFromFile(path: string, profile: string | undefined): Keys {
  const text = readTextFile(path)
  if (text.trimStart().startsWith('{')) return keysInJson(text, path)
  const sections = awsSections(text, path, name => keySettings.test(name))
  const wanted = profile ?? (sections.length === 1 ? sections[0]?.name : 'default') ?? 'default'
  const settings = sections.findLast(({ name }) => name === wanted)?.settings
  if (settings === undefined) {
    throw new Error(`${path} has no section [${wanted}]; add it, or name another in AWS_PROFILE`)
  }
  const required = (name: string): string => {
    const value = settings.get(name)?.value
    if (!value) throw new Error(`the section [${wanted}] of ${path} has no ${name}`)
    return value
  }
  return {
    accessKeyId: required('aws_access_key_id'),
    secretAccessKey: required('aws_secret_access_key'),
    sessionToken: settings.get('aws_session_token')?.value,
  }
}

/** Runs a line of the shell, as AWS's `credential_process` does. */
export function keysFromCommand(command: string): Promise<Keys> {
  const { promise, resolve, reject } = Promise.withResolvers<string>()
  const options = {
    timeout: commandTimeoutMs,
    killSignal: 'SIGKILL',
    maxBuffer: maxOutputBytes,
  } as const
  const child = nodeModule('child_process').exec(command, options, (error, stdout) => {
    if (error === null) return resolve(stdout)
    // Node's message has the command line and its errors, which may contain a secret.
    const end =
      typeof error.code === 'number'
        ? `it exited with ${error.code}`
        : error.killed
          ? `it did not end in ${commandTimeoutMs / 1000} s`
          : `${error.code ?? error.signal}`
    reject(new Error(`${end}; run it in a shell to see why`))
  })
  // A command that asks for a password fails at once.
  child.stdin?.end()
  return promise.then(output => keysInJson(output, 'its output'))
}

/** The JSON of `credential_process`, of a container's endpoint, or of `aws sts assume-role`. */
export function keysInJson(text: string, name: string): Keys {
  let parsed: Readonly<Record<string, never>>
  try {
    parsed = Object(JSON.parse(text))
  } catch {
    // The parser's message quotes the text.
    throw new Error(`${name} must be JSON, as \`aws configure export-credentials\` prints it`)
  }
  return keysOf(parsed.Credentials ?? parsed, name)
}

/** Takes AWS's names for the fields. `name` is where they are from, for messages. */
export function keysOf(fields: Readonly<Record<string, string | undefined>>, name: string): Keys {
  const { AccessKeyId, SecretAccessKey, SessionToken, Token, Expiration } = fields
  if (!AccessKeyId || !SecretAccessKey) {
    throw new Error(`${name} must have the fields AccessKeyId and SecretAccessKey`)
  }
  const expiresAtMs = typeof Expiration === 'string' ? Date.parse(Expiration) : Number.NaN
  if (Expiration && Number.isNaN(expiresAtMs)) {
    throw new Error(`${name} must have an Expiration such as 2026-01-31T12:00:00Z`)
  }
  return {
    accessKeyId: AccessKeyId,
    secretAccessKey: SecretAccessKey,
    sessionToken: SessionToken ?? Token,
    expiration: Expiration ? expiresAtMs : undefined,
  }
}
