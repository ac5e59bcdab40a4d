// The users file of `klamm up --users`: one `name:password` per line.

import { ConfigError } from '@klamm/base/env'

export interface User {
  readonly name: string
  readonly password: string
}

export interface UsersFile {
  /** The users, in the order in which the file lists them. There is at least one user. */
  readonly users: readonly User[]
  /** Warnings about lines that look like mistakes. A warning never contains a password. */
  readonly warnings: readonly string[]
}

/**
 * Matches a comment line, which starts with `#` as in shell scripts, `;` as in INI files, or `//`
 * as in source code.
 */
const comment = /^(?:#|;|\/\/)/

/**
 * Matches a spreadsheet's column header, such as `name:password`. The parser skips such a line.
 * Otherwise the header would become the first user, and the first user is the super user.
 */
const header = /^"?(?:name|user|user ?name|login)"?\s*:\s*"?(?:password|pass|passwd|pwd?)"?$/i

/**
 * Matches a line whose user name is `user`. The line `user:password` could be a column header, but
 * it is also a common account in test setups. So the parser treats that line as a header only if it
 * comes first and other entries follow it.
 */
const testAccount = /^user:/

/** Invisible characters, which arrive with copied text and make a name impossible to type. */
const invisible = /[\p{Cc}\p{Cf}]/u

/**
 * Parses a users file; `text` must have LF line endings. Skips empty lines and comment lines, and
 * trims spaces around names and passwords. For an invalid line, throws a ConfigError that gives the
 * line number but never the line itself, which contains a password.
 */
export function parseUsersFile(text: string, path: string): UsersFile {
  const users = new Map<string, { readonly password: string; readonly lineNumber: number }>()
  const warnings: string[] = []
  const entries = [...text.split('\n').entries()].filter(
    ([, line]) => line.trim() !== '' && !comment.test(line.trim()),
  )
  for (const [position, [i, rawLine]] of entries.entries()) {
    const line = rawLine.trim()
    const isFirstOfSeveral = position === 0 && entries.length > 1
    const at = `${path}: line ${i + 1}`
    if (header.test(line) && (isFirstOfSeveral || !testAccount.test(line))) {
      warnings.push(`${at} is a column header and is skipped; comment it out with # or remove it`)
      continue
    }
    const { name, password } = parseUser(line, at)
    const earlier = users.get(name)
    if (earlier === undefined) users.set(name, { password, lineNumber: i + 1 })
    else if (earlier.password !== password) {
      throw new ConfigError(
        `${at}: user '${name}' has a different password on line ${earlier.lineNumber}; remove one`,
      )
    }
    const doubt = passwordWarning(rawLine.slice(rawLine.indexOf(':') + 1))
    if (doubt !== undefined) warnings.push(`${at}: ${doubt}`)
  }
  // Without users the cluster would accept every client, the opposite of what --users asks for.
  if (users.size === 0) throw new ConfigError(`${path} has no users; add a line name:password`)
  return { users: [...users].map(([name, { password }]) => ({ name, password })), warnings }
}

function parseUser(line: string, at: string): User {
  const colon = line.indexOf(':')
  if (colon === -1) throw new ConfigError(`${at} must have the form name:password; it has no colon`)
  const name = line.slice(0, colon).trim()
  const password = line.slice(colon + 1).trim()
  if (name === '') throw new ConfigError(`${at}: the user name is empty`)
  if (password === '') throw new ConfigError(`${at}: the password is empty`)
  if (invisible.test(name)) {
    throw new ConfigError(`${at}: the user name contains an invisible character; type it again`)
  }
  return { name, password }
}

/**
 * Returns a warning if the password looks like a mistake. `written` is the untrimmed text after the
 * colon.
 */
function passwordWarning(written: string): string | undefined {
  const password = written.trim()
  if (/\s#/.test(password)) {
    return 'the # and the text after it are part of the password; put comments on their own line'
  }
  if (invisible.test(password) || password.includes('\u00a0')) {
    return 'the password contains a non-breaking space or an invisible character'
  }
  if (/^(["']).*\1$/.test(password)) return 'the quotes are treated as part of the password'
  if (/^\$(?:2[aby]|apr1|[156])\$|^\{SHA\}/.test(password)) {
    return 'the password looks like a hash; it is used as plain text'
  }
  return password === written ? undefined : 'spaces around the password are ignored'
}
