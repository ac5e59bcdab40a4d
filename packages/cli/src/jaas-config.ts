// Parses the options in `sasl.jaas.config`. Like Kafka's JaasConfig, it uses the tokens of Java's
// StreamTokenizer: words, single- or double-quoted strings, and comments.

import { ConfigError } from '@klamm/base/env'

interface Token {
  readonly kind: 'word' | 'string' | 'symbol'
  readonly text: string
}

const tokenPattern = new RegExp(
  [
    String.raw`[\x00- ]+|/\*[^]*?(?:\*/|$)|/[^\n]*`,
    String.raw`"(?<double>(?:\\[^]|[^"\\\n])*)"|'(?<single>(?:\\[^]|[^'\\\n])*)'`,
    String.raw`(?<word>[\w$.\-\xa0-\uffff]+)`,
    '(?<symbol>[^])',
  ].join('|'),
  'g',
)

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}

/**
 * Returns the options of an entry of the form `Module required name=value ...;`, keyed by
 * lower-case name. Throws a ConfigError if the entry is malformed; the error message never quotes
 * `text`, which may contain a password.
 */
export function jaasOptions(text: string): ReadonlyMap<string, string> {
  const tokens = tokensOf(text)
  const options = new Map<string, string>()
  for (const [i, token] of tokens.entries()) {
    if (isSymbol(token, '"') || isSymbol(token, "'")) {
      throw new ConfigError('sasl.jaas.config has a quote that is not closed')
    }
    if (!isSymbol(token, '=')) continue
    const [value, next, afterNext] = tokens.slice(i + 1, i + 4)
    // The tokenizer ends an unquoted value at a character such as `/` or `!`, so `password=a/b`
    // would silently be read as `a`. To prevent that, accept an unquoted value only if `;` or
    // another option follows.
    const isWhole = isSymbol(next, ';') || (next?.kind === 'word' && isSymbol(afterNext, '='))
    if (value?.kind === 'string' || (value?.kind === 'word' && isWhole)) {
      options.set(tokens[i - 1]?.text.toLowerCase() ?? '', value.text)
    } else {
      throw new ConfigError(
        `sasl.jaas.config: option ${options.size + 1} is malformed; put each value in quotes and ` +
          'end the entry with a semicolon: ... required username="alice" password="...";',
      )
    }
  }
  return options
}

function isSymbol(token: Token | undefined, text: string): boolean {
  return token?.kind === 'symbol' && token.text === text
}

function tokensOf(text: string): Token[] {
  return [...text.matchAll(tokenPattern)].flatMap(({ groups = {} }): Token[] => {
    const { double, single, word, symbol } = groups
    const quoted = double ?? single
    if (quoted !== undefined) return [{ kind: 'string', text: unescaped(quoted) }]
    if (word !== undefined) return [{ kind: 'word', text: word }]
    return symbol === undefined ? [] : [{ kind: 'symbol', text: symbol }]
  })
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/gs, (_, octal, char) =>
    octal === undefined ? (escapes[char] ?? char) : String.fromCharCode(Number.parseInt(octal, 8)),
  )
}
