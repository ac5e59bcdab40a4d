// Builds certificates with any subject. Their signature is invalid, but they can be parsed.

import { X509Certificate } from 'node:crypto'
import { testCertificate } from './test-certificate.ts'

/** The OID in hex, the ASN.1 tag of the value, and the value. */
export type SubjectAttribute = readonly [oid: string, tag: number, value: string | Uint8Array]

/** `rdns` are in the order of the certificate: the most significant one first. */
export function certificateOf(rdns: readonly (readonly SubjectAttribute[])[]): X509Certificate {
  const attribute = ([oid, tag, value]: SubjectAttribute) =>
    der(0x30, der(0x06, Buffer.from(oid, 'hex')), der(tag, Buffer.from(value)))
  const subject = der(0x30, ...rdns.map(rdn => der(0x31, ...rdn.map(attribute))))
  const { raw } = new X509Certificate(testCertificate)
  const end = 8 + raw.readUInt16BE(6)
  const own = der(0x30, der(0x31, attribute(['550403', 0x0c, 'localhost'])))
  const at = raw.lastIndexOf(own)
  const signed = der(0x30, raw.subarray(8, at), subject, raw.subarray(at + own.length, end))
  return new X509Certificate(der(0x30, signed, raw.subarray(end)))
}

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const long = length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from([tag, ...(length < 0x80 ? [length] : long)]), content])
}
