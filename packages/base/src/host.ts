// Validates the host of a user-supplied address before it reaches the resolver. The resolver
// accepts many forms of IPv4 address besides dotted quads (inet_aton): `9092` is 0.0.35.132 and
// `010.0.0.1` is 8.0.0.1. A user who omits the host would therefore send credentials and records to
// an unintended machine.

const octet = '(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)'
const dottedQuad = new RegExp(`^(?:${octet}\\.){3}${octet}$`)
const number = /^(?:\d+|0x[\da-f]*)$/i

/**
 * Returns the reason why `host` cannot be used, as a phrase for an error message. Returns undefined
 * for a valid host: a host name, a dotted-quad IPv4 address or an IPv6 address (without brackets).
 * Some reasons include an example of a valid address; `port` is used only in that example.
 */
export function hostProblem(host: string, port?: number): string | undefined {
  const example = `127.0.0.1:${port ?? 'PORT'}`
  if (host === '') return `the host is missing; to use this machine, write ${example}`
  // The resolver stops reading at a NUL, and on some systems at a space.
  if (/[\s\p{Cc}]/u.test(host)) return 'a host must not contain spaces or control characters'
  if (dottedQuad.test(host) || !isNumeric(host)) return undefined
  if (/^[1-9]\d*$/.test(host) && Number(host) <= 65_535) {
    return `${host} is a number, not a host name; to use that local port, write 127.0.0.1:${host}`
  }
  return (
    `${host} is not a host name, and an IPv4 address must be four decimal numbers from 0 to 255 ` +
    `without leading zeros, as in ${example}`
  )
}

function isNumeric(host: string): boolean {
  // Node converts a host name to ASCII before resolving it (UTS 46), so full-width digits such as
  // `１２７` reach the resolver as `127`. Normalize the host likewise before checking for digits.
  const mapped = host.normalize('NFKC').replace(/\p{Default_Ignorable_Code_Point}/gu, '')
  return mapped.split(/[.。]/).every(label => label === '' || number.test(label))
}
