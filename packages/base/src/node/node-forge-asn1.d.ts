// node-forge's ASN.1 module, which loads none of the library's ciphers.

declare module 'node-forge/lib/asn1.js' {
  const asn1: typeof import('node-forge').asn1
  export = asn1
}
