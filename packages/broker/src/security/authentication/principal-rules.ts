// Kafka's ssl.principal.mapping.rules: maps a certificate's subject to a user name. Patterns must
// match the whole subject, and run in linear time because subjects are untrusted input.

import { RE2JS, RE2JSException } from 're2js'
import type { UserNames } from '../principal.ts'

interface Rule {
  readonly pattern: RE2JS
  /** The replacement text, in which `$1` stands for the first capture group. */
  readonly replacement: string
  /**
   * `replacement` with its backslash escapes resolved, as in Kafka. A rule is applied to two
   * spellings of the certificate subject. For Kafka's spelling, this field is the replacement text
   * and the result is the user name. For OpenSSL's spelling, `replacement` is used and the result
   * is a second name (alias) that ACLs also match.
   */
  readonly unescaped: string
  readonly letters: string
}

/** Matches one rule and its trailing comma. */
const ruleSyntax = /\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,|$)/y

/** One attribute of a subject in OpenSSL's form: its type with the equals sign, and its value. */
const attribute = /([^=]*=)((?:\\.|[^\\,+])*)/gs

/** Matches an attribute type that mapping rules commonly search for, followed by an equals sign. */
const attributeType = /(cn|ou|dc|uid|street|emailAddress|serialNumber|\b(?:c|o|l|st))=/gi

/**
 * A placeholder for an equals sign. It cannot occur in a subject, because OpenSSL's form escapes
 * all control characters.
 */
const maskedEquals = '\x01'

export class PrincipalRules {
  /** An undefined entry stands for the rule DEFAULT, which keeps the subject unchanged. */
  readonly #rules: readonly (Rule | undefined)[]

  private constructor(rules: readonly (Rule | undefined)[]) {
    this.#rules = rules
  }

  /** Parses a value of ssl.principal.mapping.rules. Returns an error message if it is invalid. */
  static parse(text: string): PrincipalRules | string {
    const rules: (Rule | undefined)[] = []
    ruleSyntax.lastIndex = 0
    while (ruleSyntax.lastIndex < text.length) {
      const from = ruleSyntax.lastIndex
      const match = ruleSyntax.exec(text)
      if (match === null)
        return `a rule must be DEFAULT or RULE:pattern/name/, got '${text.slice(from)}'`
      const [, pattern, replacement = '', letters = ''] = match
      try {
        const compiled = pattern === undefined ? undefined : RE2JS.compile(pattern)
        const unescaped = replacement.replaceAll(/\\(.)/g, (_, char) =>
          char === '$' ? '$$' : char,
        )
        rules.push(compiled && { pattern: compiled, replacement, unescaped, letters })
      } catch (error) {
        if (!(error instanceof RE2JSException)) throw error
        return `'${pattern}' is not a valid pattern: ${error.message}`
      }
    }
    return new PrincipalRules(rules)
  }

  /**
   * Maps a certificate subject to a user; undefined when no rule matches. Kafka and OpenSSL spell a
   * subject differently, so each rule is tried on both spellings. If the results differ, the user
   * has two names, and ACLs match either.
   *
   * The search stops at the first rule that matches OpenSSL's spelling. Otherwise Kafka's spelling
   * could fall through to a catch-all rule, and the client would also get the permissions of the
   * catch-all user.
   */
  userOf({ name: subject, alias: otherForm }: UserNames): UserNames | undefined {
    const masked = otherForm === undefined ? subject : maskValues(otherForm)
    let name: string | undefined
    for (const rule of this.#rules) {
      name ??= applyRule(rule, subject, 'unescaped')
      const found = applyRule(rule, masked, 'replacement')
      if (found === undefined) continue
      const alias = otherForm === undefined ? found : found.replaceAll(maskedEquals, '=')
      return name === undefined || name === alias ? { name: alias } : { name, alias }
    }
    return name === undefined ? undefined : { name }
  }
}

/**
 * Masks the equals sign of anything inside an attribute value that looks like another attribute.
 * Unlike Java, OpenSSL does not escape `=` in a value, so a rule such as `.*CN=([a-z]*).*` would
 * otherwise map `CN=bob,OU=CN=admin` to admin.
 */
function maskValues(subject: string): string {
  return subject.replaceAll(
    attribute,
    (_, type: string, value: string) => type + value.replaceAll(attributeType, `$1${maskedEquals}`),
  )
}

function applyRule(
  rule: Rule | undefined,
  subject: string,
  template: 'replacement' | 'unescaped',
): string | undefined {
  if (rule === undefined) return subject
  const { pattern, letters } = rule
  const matcher = pattern.matcher(subject)
  if (!matcher.matches()) return undefined
  const name = matcher.replaceFirst(rule[template])
  if (letters === 'L') return name.toLowerCase()
  return letters === 'U' ? name.toUpperCase() : name
}
