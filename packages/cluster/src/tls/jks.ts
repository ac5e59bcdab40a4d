// Reads Java's own key store format, JKS.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { decrypt, parseJks } from 'jks-js'
import { type StoreContents, StorePasswordError, stored } from './store-contents.ts'

/** Without a password the checksum is not verified, as in Java. */
export function readJks(bytes: Buffer, password: string | undefined): StoreContents {
  // The first pass tells a malformed file from a wrong password.
  const entries = parseJks(bytes, '')
  try {
    if (password !== undefined) parseJks(bytes, password)
  } catch (error) {
    throw new StorePasswordError(undefined, { cause: error })
  }
  const certificates = entries.flatMap(entry => {
    const chain = 'chain' in entry ? entry.chain : [entry.cert]
    return chain.map(({ value }, index) => stored(new X509Certificate(value), index === 0))
  })
  const key = entries.find(entry => 'chain' in entry)?.protectedPrivateKey
  return {
    certificates,
    privateKey: key && ((keyPassword = '') => createPrivateKey(decrypt(key, keyPassword))),
  }
}
