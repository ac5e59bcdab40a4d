// Formats a certificate's subject as Kafka does (Java's `X500Principal.getName()`, RFC 2253) and as
// OpenSSL does. The certificate is parsed here because Node exposes neither the OIDs nor the
// encoded values that Java prints.

import { Buffer, isUtf8 } from 'node:buffer'
import type { X509Certificate } from 'node:crypto'

export interface SubjectNames {
  /** Kafka's form: `1.2.840.113549.1.9.1=#1603614062,CN=alice`. */
  readonly name: string
  /** OpenSSL's form, `emailAddress=a@b,CN=alice`. Undefined if it is the same as `name`. */
  readonly alias: string | undefined
}

/** An ASN.1 element. OpenSSL has already parsed the certificate, so it is well formed. */
interface Element {
  readonly tag: number
  readonly content: Buffer
  readonly encoded: Buffer
}

/**
 * Maps the OID of a subject attribute to the keyword that is printed for it. An attribute that is
 * not listed here is printed as its OID and a hex value.
 */
const keywords: ReadonlyMap<string, string> = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
])

const tags = { utf8: 0x0c, printable: 0x13, teletex: 0x14, ia5: 0x16, bmp: 0x1e, version: 0xa0 }
const byteStrings = [tags.utf8, tags.printable, tags.teletex, tags.ia5]

/** Returns undefined if the subject is empty. */
export function subjectNames({ raw, subject }: X509Certificate): SubjectNames | undefined {
  if (!subject) return undefined
  const fields = childrenOf(childrenOf(elementOf(raw))[0])
  // After the optional version, the certificate's fields are: serial number, signature algorithm,
  // issuer, validity, subject.
  const rdns = childrenOf(fields[fields[0]?.tag === tags.version ? 5 : 4])
  const name = rdns
    .map(rdn => childrenOf(rdn).map(attributeText).join('+'))
    .reverse()
    .join(',')
  const alias = subject.split('\n').reverse().join(',')
  // `name` is the subject in Kafka's format, and `alias` is the subject in OpenSSL's format. One
  // certificate's alias must never equal another certificate's name. Kafka's format prints the
  // UTF-16 value "a" as `\00a`. OpenSSL prints the same text for a different value, a NUL character
  // followed by "a". So drop any alias that contains `\00`.
  return { name, alias: alias === name || /(?<!\\)(?:\\\\)*\\00/.test(alias) ? undefined : alias }
}

function attributeText(attribute: Element): string {
  const [type, value] = childrenOf(attribute)
  if (type === undefined || value === undefined) return ''
  const oid = oidText(type.content)
  const keyword = keywords.get(oid)
  const text = keyword && stringOf(value)
  return `${keyword ?? oid}=${text === undefined ? `#${value.encoded.toString('hex')}` : escaped(text)}`
}

/**
 * Decodes an ASN.1 string, or returns undefined if the caller should print the value in hex.
 *
 * Kafka decodes every ASN.1 string type as UTF-8, and normally so do we. But for some values, UTF-8
 * decoding would give the same text as for a different value. We decode those values with the
 * encoding of their ASN.1 type, or return undefined.
 */
function stringOf({ tag, content }: Element): string | undefined {
  if (tag === tags.bmp) {
    if (isUtf8(content) && content.includes(0)) return content.toString('utf8')
    const text = Buffer.from(content).swap16().toString('utf16le')
    return text.includes('\0') || !text.isWellFormed() ? undefined : text
  }
  if (!byteStrings.includes(tag) || content.includes(0)) return undefined
  if (isUtf8(content)) return content.toString('utf8')
  return tag === tags.teletex ? content.toString('latin1') : undefined
}

function escaped(text: string): string {
  const chars = [...text]
  const isBlank = (char: string): boolean => char === ' ' || char === '\r'
  const first = chars.findIndex(char => !isBlank(char))
  const last = chars.findLastIndex(char => !isBlank(char))
  return chars
    .map((char, i) => {
      if (char === '\0') return '\\00'
      return i < first || i > last || ',=+<>#;"\\'.includes(char) ? `\\${char}` : char
    })
    .join('')
}

function oidText(bytes: Buffer): string {
  const arcs: bigint[] = []
  let arc = 0n
  for (const byte of bytes) {
    arc = (arc << 7n) | BigInt(byte & 0x7f)
    if (byte >= 0x80) continue
    arcs.push(arc)
    arc = 0n
  }
  const [both = 0n, ...rest] = arcs
  const top = both < 80n ? both / 40n : 2n
  return [top, both - top * 40n, ...rest].join('.')
}

function childrenOf(parent: Element | undefined): Element[] {
  const children: Element[] = []
  for (let rest = parent?.content; rest !== undefined && rest.length > 0; ) {
    const child = elementOf(rest)
    children.push(child)
    rest = rest.subarray(child.encoded.length)
  }
  return children
}

/** The element at the start of `bytes`. */
function elementOf(bytes: Buffer): Element {
  const [tag = 0, first = 0] = bytes
  if (first === 0x80) {
    // BER's indefinite length, which OpenSSL tolerates: two zero bytes follow the last child.
    let end = 2
    while (end < bytes.length && bytes[end] !== 0)
      end += elementOf(bytes.subarray(end)).encoded.length
    return { tag, content: bytes.subarray(2, end), encoded: bytes.subarray(0, end + 2) }
  }
  const start = first < 0x80 ? 2 : 2 + (first & 0x7f)
  const length =
    first < 0x80 ? first : bytes.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0)
  const encoded = bytes.subarray(0, start + length)
  return { tag, content: encoded.subarray(start), encoded }
}
