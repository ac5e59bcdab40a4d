// Reports invalid JSON by its position. The errors of `JSON.parse` quote the text, which may hold a
// secret, and some of them have no position.

const token =
  /[ \t\r\n]*(?:([{}[\],:"])|true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?)?/y
const stringPart = /[ !#-[\]-\uffff]+|\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y

/** Like `JSON.parse`. */
export function parseText(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    const at = errorPosition(text)
    const where = at < text.length ? `at position ${at}` : `that ends early, at position ${at}`
    throw new SyntaxError(`invalid JSON ${where}`)
  }
}

/** Replaces an error of `JSON.parse` in a user's serde, if it quotes the text. */
export function withoutText(error: unknown): unknown {
  const { name, message } = Object(error)
  const quotes = name === 'SyntaxError' && `${message}`.endsWith(' is not valid JSON')
  return quotes ? new SyntaxError('invalid JSON') : error
}

function errorPosition(text: string): number {
  const closers: string[] = []
  /** The signs that may come next. `0` stands for any number or literal, and `k` for a key. */
  let expected = '{["0'
  for (let at = 0; ;) {
    token.lastIndex = at
    const [whole = '', sign = '0'] = token.exec(text) ?? []
    const start = at + whole.length - whole.trimStart().length
    const isKey = sign === '"' && expected.includes('k')
    at += whole.length
    if (start === at || !(isKey || expected.includes(sign))) return start
    if (sign === '"') {
      for (stringPart.lastIndex = at; stringPart.test(text);) at = stringPart.lastIndex
      if (text[at] !== '"') return at
      at += 1
    }
    if (sign === '{' || sign === '[') closers.push(sign === '{' ? '}' : ']')
    else if (sign === '}' || sign === ']') closers.pop()
    expected = isKey ? ':' : signsAfter(sign, closers.at(-1))
  }
}

function signsAfter(sign: string, closer: string | undefined): string {
  if (sign === '{') return 'k}'
  if (sign === '[') return '{["0]'
  if (sign === ',' && closer === '}') return 'k'
  if (sign === ',' || sign === ':') return '{["0'
  return closer === undefined ? '' : `,${closer}`
}
