// Formats a certificate's subject as Kafka does (Java's `X500Principal.getName()`, RFC 2253) and as
// OpenSSL does. The certificate is parsed here because Node exposes neither the OIDs nor the
// encoded values that Java prints.

import { Buffer, isUtf8 } from 'node:buffer'
import type { X509Certificate } from 'node:crypto'
import type { asn1 as Asn1 } from 'node-forge'
import asn1 from 'node-forge/lib/asn1.js'

export interface SubjectNames {
  /** Kafka's form: `1.2.840.113549.1.9.1=#1603614062,CN=alice`. */
  readonly name: string
  /** OpenSSL's form, `emailAddress=a@b,CN=alice`. Undefined if it is the same as `name`. */
  readonly alias: string | undefined
}

type Element = Asn1.Asn1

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

/** Returns undefined if the subject is empty. Throws if the certificate is not valid ASN.1. */
export function subjectNames({ raw, subject }: X509Certificate): SubjectNames | undefined {
  if (!subject) return undefined
  const fields = childrenOf(childrenOf(asn1.fromDer(raw.toString('latin1')))[0])
  // After the optional version, the certificate's fields are: serial number, signature algorithm,
  // issuer, validity, subject.
  const rdns = childrenOf(fields[fields[0] && tagOf(fields[0]) === tags.version ? 5 : 4])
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
  const oid = oidText(contentOf(type))
  const keyword = keywords.get(oid)
  const text = keyword && stringOf(value)
  return `${keyword ?? oid}=${text === undefined ? `#${asn1.toDer(value).toHex()}` : escaped(text)}`
}

/**
 * Decodes an ASN.1 string, or returns undefined if the caller should print the value in hex.
 *
 * Kafka decodes every ASN.1 string type as UTF-8, and normally so do we. But for some values, UTF-8
 * decoding would give the same text as for a different value. We decode those values with the
 * encoding of their ASN.1 type, or return undefined.
 */
function stringOf(value: Element): string | undefined {
  const [tag, content] = [tagOf(value), contentOf(value)]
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

/** node-forge's `derToOid` throws for an arc of more than 53 bits, as in the OID of a UUID. */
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
  return Array.isArray(parent?.value) ? parent.value : []
}

function tagOf({ tagClass, constructed, type }: Element): number {
  return tagClass | (constructed ? 0x20 : 0) | type
}

/** node-forge has one character for each byte, but for every two bytes of a BMPString. */
function contentOf({ type, value }: Element): Buffer {
  const text = typeof value === 'string' ? value : ''
  return type === tags.bmp ? Buffer.from(text, 'utf16le').swap16() : Buffer.from(text, 'latin1')
}
