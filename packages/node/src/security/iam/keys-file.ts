// The keys file: access keys in the format of AWS's shared credentials file, with one section per
// key. An error gives the line number and never the text, since any line may hold a secret.

import { ConfigError, type Logger } from '@klamm/base/env'
import { fileVersion, readTextFile, systemCode } from '@klamm/base/node'
import { awsSections, type Section } from '../../config/aws-ini.ts'
import { similarName } from '../../config/config-names.ts'
import type { AccessKey, AccessKeys } from './sigv4.ts'

export interface KeysFile extends AccessKeys {
  hasUser(name: string): boolean
}

const settingNames = ['aws_access_key_id', 'aws_secret_access_key', 'principal']

/** Common settings of AWS's tools, which may share the file. They are ignored without a warning. */
const awsSettings =
  /^(?:region|output|aws_(?:session_token|security_token|account_id)|endpoint_url|(?:cli|sso)_\w+)$/

/** Further unknown settings are only counted, so that a wrong file cannot flood the log. */
const maxWarnings = 10

type Warn = (warning: string) => void

/**
 * Matches invisible characters, which are often included by accident when text is copied and
 * pasted.
 */
const invisible = /[\p{Cc}\p{Cf}\u00a0]/u

/**
 * Reads the keys file now, and reloads it before a look-up if it has changed. If a reload fails,
 * the previous keys stay in use. Throws ConfigError if the first read fails.
 */
export function openKeysFile(path: string, log: Pick<Logger, 'info' | 'warn'>): KeysFile {
  const read = () => parseKeysFile(readTextFile(path), path, warning => log.warn(warning))
  let version = fileVersion(path)
  let keys = read()
  // A file without keys is an error only at startup; emptying the file later revokes all keys.
  if (keys.size === 0) {
    throw new ConfigError(
      `${path} has no access keys; add a section [USER] with aws_access_key_id and ` +
        'aws_secret_access_key',
    )
  }
  let reported: string | undefined
  const reload = (current: string): void => {
    try {
      keys = read()
      version = current
      reported = undefined
      log.info('reloaded the keys file', { path, keys: keys.size })
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      // Retry after a system error such as EMFILE, which can clear without the file changing.
      if (systemCode(error.cause) === undefined) version = current
      if (reported === current) return
      reported = current
      const reason = error.message
      log.warn('reloading the keys file failed; the previous keys stay in use', { reason })
    }
  }
  return {
    get(accessKeyId) {
      const current = fileVersion(path)
      if (current !== version) reload(current)
      return keys.get(accessKeyId)
    },
    hasUser: name => [...keys.values()].some(({ user }) => user === name),
  }
}

/**
 * Parses a file of AWS access keys, and returns the keys by access key id. The lines of `text` must
 * end in LF. Throws ConfigError if the file is invalid.
 */
export function parseKeysFile(
  text: string,
  path: string,
  warn: Warn = () => {},
): ReadonlyMap<string, AccessKey> {
  const keys = new Map<string, AccessKey>()
  for (const section of sectionsOf(text, path, warn)) {
    const key = keyOf(section)
    const { secretAccessKey, user } = keys.get(key.accessKeyId) ?? key
    if (secretAccessKey !== key.secretAccessKey || user !== key.user) {
      throw new ConfigError(
        `${section.at}: an earlier section has the same aws_access_key_id with another secret ` +
          'or principal; remove one of them',
      )
    }
    keys.set(key.accessKeyId, key)
  }
  return keys
}

function sectionsOf(text: string, path: string, warn: Warn): readonly Section[] {
  let unknown = 0
  const sections = awsSections(text, path, (written, at) => {
    const name = written.toLowerCase()
    if (settingNames.includes(name)) return true
    if (!awsSettings.test(name) && ++unknown <= maxWarnings)
      warn(`${at}: ${unknownSetting(written)}`)
    return false
  })
  if (unknown > maxWarnings) warn(`${path}: ${unknown - maxWarnings} more settings are unknown`)
  return sections
}

function unknownSetting(written: string): string {
  const similar = similarName(written, settingNames)
  if (similar !== undefined) return `'${written}' is unknown and ignored; did you mean ${similar}?`
  // A secret on a line of its own looks like a setting if it contains `=`.
  const shown = /^[a-z_.-]{1,32}$/.test(written) ? `'${written}'` : 'the setting'
  const advice = /admin|super/i.test(written)
    ? 'name administrators in super.users, or with klamm msk serve --admin'
    : `the settings are ${settingNames.join(', ')}`
  return `${shown} is unknown and ignored; ${advice}`
}

function keyOf({ name, at, settings }: Section): AccessKey {
  const required = (setting: string, form: RegExp, rule: string): string => {
    const found = settings.get(setting)
    if (found === undefined) throw new ConfigError(`${at}: the section has no ${setting}`)
    if (!form.test(found.value)) throw new ConfigError(`${found.at}: ${setting} must be ${rule}`)
    return found.value
  }
  const accessKeyId = required(
    'aws_access_key_id',
    /^[\w.@-]{1,128}$/,
    "1 to 128 characters long and contain only letters, digits, '_', '.', '@' or '-'",
  )
  const secretAccessKey = required(
    'aws_secret_access_key',
    /^[!-~]{1,256}$/,
    '1 to 256 ASCII characters without spaces',
  )
  const principal = settings.get('principal') ?? { value: name, at }
  const user = principal.value.replace(/^user\s*:\s*/i, '')
  if (user === '' || user.length > 2_048 || invisible.test(user)) {
    throw new ConfigError(`${principal.at}: the user name must be 1 to 2048 visible characters`)
  }
  return { accessKeyId, secretAccessKey, user }
}
