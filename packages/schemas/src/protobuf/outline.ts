// Prepares `.proto` text for the parser of protobufjs, which drops what identity and message
// indexes need: the order of declarations, `import public`, exact option values and the name
// `__proto__`. Each declared name becomes `N<index>`, and imports and options are taken out.

import { InvalidSchema } from '../format.ts'
import { limits } from '../limits.ts'
import { shown } from '../values.ts'

export interface OptionText {
  /** `(a.b).c` is `['(a.b)', 'c']`. */
  readonly path: readonly string[]
  /** In Protobuf's text format. */
  readonly value: string
}

export interface Declaration {
  readonly name: string
  readonly options: OptionText[]
  /** A field's type, if protobufjs would take it for a keyword. */
  readonly type?: string | undefined
}

export interface Outline {
  /** What is left for protobufjs, with every token on its original line. */
  readonly text: string
  /** In the order of the text. The first is the file, under the name of its package. */
  readonly declarations: readonly Declaration[]
  readonly imports: readonly { readonly modifier: string; readonly literal: string }[]
  readonly syntax: { readonly keyword: string; readonly literal: string } | undefined
}

interface Token {
  readonly text: string
  readonly line: number
}

interface Body {
  readonly declaration: Declaration | undefined
  /** The word before its name, such as `enum`. */
  readonly keyword: string
  members: number
}

const tokenPattern =
  /(\s+|\/\/[^\n]*|\/\*[\s\S]*?\*\/)|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\\\n]*(?:\\.[^'\\\n]*)*'|-?[\w.]+(?:(?<=[\d.][eE])[+-]\d+)?|\/\*|[\s\S]/g

function tokensOf(source: string): Token[] {
  const tokens: Token[] = []
  let line = 1
  let previous = ''
  for (const [text, skipped] of source.matchAll(tokenPattern)) {
    if (text === '/*' || text === '"' || text === "'")
      throw malformed(`${text} is not closed`, line)
    if (skipped !== undefined) {
      line += skipped.split('\n').length - 1
      continue
    }
    const joint = jointOf(previous, text)
    const start = joint === undefined ? undefined : tokens.pop()
    tokens.push(start ? { text: start.text + joint + text, line: start.line } : { text, line })
    previous = text
  }
  return tokens
}

/** Defined if both are parts of one string, or of a name that a formatter has broken at a dot. */
function jointOf(previous: string, text: string): string | undefined {
  if (/^["']/.test(previous)) return /^["']/.test(text) ? ' ' : undefined
  const isName = (word: string): boolean => /^(?:\.?[A-Za-z_]|\.$)/.test(word)
  if (!(previous.endsWith('.') || text.startsWith('.'))) return undefined
  const isBeforeType = /^(?:optional|required|repeated|stream|extend)$/.test(previous)
  return isName(previous) && isName(text) && !isBeforeType ? '' : undefined
}

function malformed(problem: string, line: number): InvalidSchema {
  return new InvalidSchema(`The schema is not valid Protobuf: ${problem} (line ${line}).`)
}

export function outlineOf(source: string): Outline {
  return new Outliner(tokensOf(source)).outline()
}

class Outliner {
  readonly #tokens: readonly Token[]
  readonly #file = { name: '', options: [] }
  readonly #declarations: Declaration[] = [this.#file]
  readonly #imports: Outline['imports'][number][] = []
  readonly #bodies: Body[] = [{ declaration: this.#file, keyword: '', members: 0 }]
  #syntax: Outline['syntax']
  #at = 0
  #pairs = 0
  #text = ''
  #line = 1

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens
  }

  outline(): Outline {
    for (let body = this.#bodies.at(-1); body && this.#peek() !== ''; body = this.#bodies.at(-1)) {
      const first = this.#peek()
      const isTop = this.#bodies.length === 1
      if (first === 'option' && this.#peek(1) !== '=') {
        this.#at += 1
        const option = this.#option()
        body.declaration?.options.push(option)
        this.#expect(';')
      } else if (isTop && first === 'import') {
        this.#at += 1
        const modifier = /^\w/.test(this.#peek())
          ? this.#take(/^(?:public|weak|option)$/, 'a path')
          : ''
        this.#imports.push({ modifier, literal: this.#take(/^["']/, 'a path in quotes') })
        this.#expect(';')
      } else if (isTop && first === 'package') {
        if (this.#file.name !== '') throw this.#unexpected('only one package')
        this.#at += 1
        this.#file.name = this.#take(/^\w+(?:\.\w+)*$/, 'the name of a package')
        this.#expect(';')
      } else if (isTop && (first === 'syntax' || first === 'edition')) {
        if (this.#syntax !== undefined) throw this.#unexpected('only one syntax or edition')
        this.#syntax = { keyword: first, literal: this.#peek(2) }
        for (let i = 0; i < 4; i++) this.#copy()
      } else if (first === ';') this.#at += 1
      else this.#statement(body)
    }
    if (this.#bodies.length !== 1) throw this.#unexpected('as many } as {')
    const [text, declarations, imports] = [this.#text, this.#declarations, this.#imports]
    return { text: `${text};`, declarations, imports, syntax: this.#syntax }
  }

  /** Copies up to the next `;`, `{` or `}`. */
  #statement(body: Body): void {
    let declared: Declaration | undefined
    let previous = ''
    let keyword = ''
    const first = this.#peek()
    const isRange = first === 'reserved' || first === 'extensions'
    const isField = this.#peek(2) === '='
    const type = isField && /^(?:service|map|export|local)$/.test(first) ? first : undefined
    if (type !== undefined) this.#copy('T')
    else this.#checkPlace(body, first)
    for (let token = this.#peek(); token !== ''; token = this.#peek()) {
      const next = this.#peek(1)
      const isNamed =
        next === '=' ||
        (next === '{' && previous !== 'extend') ||
        (next === '(' && previous === 'rpc')
      if (token === '[') {
        do {
          this.#at += 1
          const option = this.#option()
          declared?.options.push(option)
        } while (this.#peek() === ',')
        this.#expect(']')
      } else if (isNamed && declared === undefined && /^[A-Za-z_]\w*$/.test(token)) {
        if (previous === 'group' && body.keyword === 'oneof') {
          throw new InvalidSchema(
            `The group ${token} is in a oneof, which is not supported. Use a message.`,
          )
        }
        keyword = previous
        declared = { name: token, options: [], type }
        this.#copy(`N${this.#declarations.push(declared) - 1}`)
        this.#count(body, body.keyword !== 'enum')
        if (keyword === 'enum' && next === '{') {
          // Aliases are checked on the descriptor.
          this.#copy('{ option allow_alias = true;')
          this.#bodies.push({ declaration: declared, keyword, members: 0 })
          return
        }
      } else {
        const isReserved = first === 'reserved' && (previous === first || previous === ',')
        this.#copy(isReserved ? this.#reserved(token) : token)
        if (isRange && (token === ',' || token === ';')) this.#count(body, true)
        if (token === '{') this.#bodies.push({ declaration: declared, keyword, members: 0 })
        if (token === '}') this.#bodies.pop()
        if (token === ';' || token === '{' || token === '}') return
      }
      previous = token
    }
    throw this.#unexpected(';')
  }

  /** protobufjs accepts a service in a message and the reverse, which no descriptor can hold. */
  #checkPlace({ keyword }: Body, first: string): void {
    if (keyword === 'service' && first !== 'rpc' && first !== '}') throw this.#unexpected('rpc')
    if (keyword === 'message' && first === 'service') throw this.#unexpected('a field')
  }

  /** A reserved name gets a `_` in front, so that it differs from every `N<index>`. */
  #reserved(token: string): string {
    const isQuoted = /^["']/.test(token)
    if (!isQuoted && !/^[A-Za-z_]/.test(token)) return token
    if (this.#syntax?.keyword === 'edition') {
      if (!/^\w+$/.test(token)) throw this.#unexpected('a name without quotes')
      return `_${token}`
    }
    if (!isQuoted) throw this.#unexpected('a name in quotes')
    return `"_" ${token}`
  }

  /** protobufjs compares each new member of a body with all earlier ones. */
  #count(body: Body, isMember: boolean): void {
    if (this.#bodies.length > 1) this.#pairs += body.members
    if (isMember) body.members += 1
    if (this.#pairs > limits.protobufMembers ** 2 / 2) {
      throw new InvalidSchema(
        `The schema has too many fields (line ${this.#line}). The limit is ${limits.protobufMembers} in one message, or 100 in each of 400.`,
      )
    }
    if (this.#declarations.length > limits.protobufDeclarations) {
      throw new InvalidSchema(
        `The schema has more than ${limits.protobufDeclarations} declarations.`,
      )
    }
  }

  #option(): OptionText {
    let name = ''
    do name += this.#take(/^[\w.()]/, 'the name of an option, and =')
    while (this.#peek() !== '=')
    this.#expect('=')
    const words: string[] = []
    let depth = 0
    do {
      const word = this.#take(depth > 0 ? /./ : /^[-+\w."'{]/, 'a value')
      if (word === '{') depth += 1
      if (word === '}') depth -= 1
      words.push(word)
    } while (depth > 0 || /^[-+]$/.test(words.at(-1) ?? '') || /^["']/.test(this.#peek()))
    const path = name.match(/\([\w.]+\)|\w+/g) ?? []
    if (path.join('.') !== name)
      throw this.#unexpected(`a valid option name instead of ${shown(name)}`)
    return { path, value: words.join(' ').replace(/^\+ |^(-) /, '$1') }
  }

  #peek(ahead = 0): string {
    return this.#tokens[this.#at + ahead]?.text ?? ''
  }

  #take(pattern: RegExp, what: string): string {
    const text = this.#peek()
    if (!pattern.test(text)) throw this.#unexpected(what)
    this.#at += 1
    return text
  }

  #expect(text: string): void {
    if (this.#peek() !== text) throw this.#unexpected(text)
    this.#at += 1
  }

  #copy(text = this.#peek()): void {
    const line = this.#tokens[this.#at++]?.line ?? this.#line
    this.#text += `${'\n'.repeat(line - this.#line)} ${text}`
    this.#line = line
  }

  #unexpected(what: string): InvalidSchema {
    const token = this.#tokens[this.#at]
    const line = (token ?? this.#tokens.at(-1))?.line ?? 1
    return malformed(`expected ${what}, found ${token ? shown(token.text) : 'the end'}`, line)
  }
}
