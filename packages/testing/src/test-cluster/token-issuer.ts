// Signs OAuth tokens for test clusters. All clusters of a thread share one key, because a snapshot
// outlives its cluster and still names the key's file. The private key stays in memory.

import { Buffer } from 'node:buffer'
import { generateKeyPairSync, sign } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { TemporaryDirectory } from '@klamm/node/directory/temporary-directory'

interface TokenIssuer {
  /** The `file:` URL of the public key. */
  readonly jwksUrl: string
  /** Returns a JWT. */
  sign(claims: object): string
}

let issuer: Promise<TokenIssuer> | undefined

export function tokenIssuer(): Promise<TokenIssuer> {
  issuer ??= createIssuer()
  return issuer
}

async function createIssuer(): Promise<TokenIssuer> {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const directory = await TemporaryDirectory.create()
  directory.removeAtExit()
  const path = join(directory.path, 'jwks.json')
  writeFileSync(path, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }))
  return {
    jwksUrl: pathToFileURL(path).href,
    sign(claims) {
      const signed = `${encoded({ alg: 'EdDSA', typ: 'JWT' })}.${encoded(claims)}`
      return `${signed}.${sign(null, Buffer.from(signed), privateKey).toString('base64url')}`
    },
  }
}

function encoded(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}
