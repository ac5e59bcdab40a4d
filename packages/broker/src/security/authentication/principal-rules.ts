// Kafka's ssl.principal.mapping.rules: maps a certificate's subject to a user name. Patterns must
// match the whole subject, and run in linear time because subjects are untrusted input.

import { RE2JS, RE2JSException } from 're2js'
import type { UserNames } from '../principal.ts'

interface Rule {
  readonly pattern: RE2JS
  /** The replacement text, in which `$1` stands for the first capture group. */
  readonly replacement: string
  /**
   * `replacement` with its backslash escapes resolved, as in Kafka. Each rule is tried on two
   * spellings of a certificate subject: Kafka's and OpenSSL's. Kafka's spelling uses this field,
   * and OpenSSL's spelling uses `replacement`.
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
 * Temporarily replaces an equals sign in a certificate subject. A subject in OpenSSL's format never
 * contains this character, because OpenSSL escapes all control characters.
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
   * Maps a certificate subject to a user. Returns undefined if no rule matches.
   *
   * Kafka and OpenSSL format a subject differently, so each rule is tried on both formats. If the
   * two formats give different user names, ACLs match both names.
   *
   * Suppose that a rule matches only the OpenSSL format. If the search continued, a later catch-all
   * rule could match the Kafka format, and the client would gain the permissions of the catch-all
   * user. So the search stops as soon as the OpenSSL format matches.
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
 * Prevents text inside an attribute value from being mistaken for another attribute. Unlike Java,
 * OpenSSL does not escape `=` in a value. The rule `.*CN=([a-z]*).*` would therefore map the
 * subject `CN=bob,OU=CN=admin` to admin. So this function replaces such an `=` with a placeholder.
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
