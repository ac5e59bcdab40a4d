// Converts Kafka's key store and trust store configs into Node's TLS options. The format of a file
// is detected from its content. Everything is converted to PEM, so that only the certificates in
// the `ca` option are trusted (Node's `pfx` option would also trust the CAs in a key store).

import { type KeyObject, X509Certificate } from 'node:crypto'
import { unlessThrown } from '@klamm/base'
import { ConfigError, messageOf } from '@klamm/base/env'
import { decodeText, readUserFile } from '@klamm/base/node'
import { readJks } from './jks.ts'
import { readPem } from './pem.ts'
import { readPkcs12 } from './pkcs12.ts'
import { type StoreContents, StorePasswordError, stored } from './store-contents.ts'

/** The value of a config; undefined when it is unset or empty. */
export interface SslConfig {
  (name: `ssl.${string}`): string | undefined
  /**
   * Translates a Kafka config name to the name that the user wrote, such as `peers.tls.keystore`.
   * Used in error messages.
   */
  readonly nameOf?: (name: `ssl.${string}`) => string
  /**
   * Decides what happens if the user configures both inline PEM text and a store file, which Kafka
   * would reject. If true, the text is used. Otherwise the file is used.
   */
  readonly prefersText?: boolean
}

interface Store extends StoreContents {
  /** Identifies the store in messages: the config name, followed by the file path if any. */
  readonly name: string
  /** JKS and PKCS12 protect a key with the store password, unless the key has its own password. */
  readonly password?: string | undefined
}

/** The maximum size of a store: ten times the size of an operating system's CA bundle. */
export const maxStoreBytes = 4 * 1024 * 1024

/** The private key and its chain; undefined when none is configured. Throws ConfigError. */
export function identityOptions(config: SslConfig): { key: string; cert: string } | undefined {
  // If the store and its key share one password, that password may be set as `ssl.key.password`.
  const file = fileStore(config, 'ssl.keystore', config('ssl.key.password'))
  const keyStore = either(config, 'ssl.keystore.key', () => file)
  const chainStore = either(config, 'ssl.keystore.certificate.chain', () => file)
  if (keyStore === undefined && chainStore === undefined) return undefined
  if (keyStore === undefined || chainStore === undefined) {
    const both = [
      nameOf(config, 'ssl.keystore.key'),
      nameOf(config, 'ssl.keystore.certificate.chain'),
    ]
    throw new ConfigError(`${both.join(' and ')} must be set together`)
  }
  const key = privateKeyOf(keyStore, config)
  const certificates = chainStore.certificates.map(({ certificate }) => certificate)
  const leaf = certificates.find(certificate => certificate.checkPrivateKey(key))
  if (leaf === undefined) {
    throw new ConfigError(`${chainStore.name} contains no certificate for the private key`)
  }
  return {
    key: key.export({ type: 'pkcs8', format: 'pem' }).toString(),
    cert: chainOf(leaf, certificates).join(''),
  }
}

/**
 * Returns the certificates to trust, or undefined if no trust store is configured. As in Java,
 * each returned certificate is a trust anchor, even an intermediate CA or the certificate of a
 * single peer. Throws ConfigError if the store is unusable.
 */
export function trustOptions(
  config: SslConfig,
): { ca: string[]; allowPartialTrustChain: true } | undefined {
  const store = either(config, 'ssl.truststore.certificates', () =>
    fileStore(config, 'ssl.truststore'),
  )
  if (store === undefined) return undefined
  const ca = store.certificates.filter(({ isTrusted }) => isTrusted).map(({ pem }) => pem)
  if (ca.length > 0) return { ca, allowPartialTrustChain: true }
  throw new ConfigError(
    `${store.name} contains no certificate; it must hold the CA certificates in PEM, PKCS12 or JKS`,
  )
}

/** Returns a warning for each key store or trust store whose format is not the configured type. */
export function storeTypeWarnings(config: SslConfig): string[] {
  return (['ssl.keystore.type', 'ssl.truststore.type'] as const).flatMap(key => {
    const type = config(key)?.trim().toUpperCase()
    const path = config(
      key === 'ssl.keystore.type' ? 'ssl.keystore.location' : 'ssl.truststore.location',
    )
    if (type === undefined || path === undefined) return []
    const format = formatOfFile(path) ?? type
    // Java reads both JKS and PKCS12 files, whichever of the two types is configured.
    if (format === type || [format, type].every(each => ['JKS', 'PKCS12'].includes(each))) return []
    return [`${key} is ${type}, but ${path} is read as ${format}; correct or remove the type`]
  })
}

/** Undefined for a file that cannot be read; loading the store reports the reason. */
function formatOfFile(path: string): string | undefined {
  return unlessThrown(ConfigError, () => formatOf(readUserFile(path, maxStoreBytes)))
}

function either(
  config: SslConfig,
  textKey: `ssl.${string}`,
  file: () => Store | undefined,
): Store | undefined {
  if (config.prefersText === true) return textStore(config, textKey) ?? file()
  return file() ?? textStore(config, textKey)
}

function nameOf(config: SslConfig, name: `ssl.${string}`): string {
  return config.nameOf?.(name) ?? name
}

function privateKeyOf({ name, privateKey, password }: Store, config: SslConfig): KeyObject {
  if (privateKey === undefined) {
    throw new ConfigError(
      `${name} contains no private key; it must hold the key in PEM, PKCS12 or JKS`,
    )
  }
  try {
    return privateKey(config('ssl.key.password') ?? password)
  } catch (error) {
    if (error instanceof ConfigError) throw new ConfigError(`${name}: ${error.message}`)
    const advice = `check ${nameOf(config, 'ssl.key.password')}`
    const message = `${name}: the private key is malformed or cannot be decrypted; ${advice}`
    throw new ConfigError(message, { cause: error })
  }
}

/** The leaf and its issuers. A store may also hold unrelated certificates, which are not sent. */
function chainOf(leaf: X509Certificate, all: readonly X509Certificate[]): X509Certificate[] {
  const chain = new Map([[leaf.fingerprint256, leaf]])
  // The loop also visits the entries that it adds to `chain`. All matching issuers are added,
  // because a cross-signed CA has several certificates.
  for (const certificate of chain.values()) {
    for (const issuer of all) {
      if (certificate.checkIssued(issuer)) chain.set(issuer.fingerprint256, issuer)
    }
  }
  return [...chain.values()]
}

function textStore(config: SslConfig, key: `ssl.${string}`): Store | undefined {
  const text = config(key)
  if (text === undefined) return undefined
  const name = nameOf(config, key)
  try {
    return { ...readPem(text), name, password: config('ssl.keystore.password') }
  } catch (error) {
    throw new ConfigError(`${name} is not valid PEM: ${messageOf(error)}`, { cause: error })
  }
}

function fileStore(
  config: SslConfig,
  kind: 'ssl.keystore' | 'ssl.truststore',
  otherPassword?: string,
): Store | undefined {
  const path = config(`${kind}.location`)
  if (path === undefined) return undefined
  const key = nameOf(config, `${kind}.location`)
  const name = `${key}: ${path}`
  const password = config(`${kind}.password`)
  try {
    const bytes = readUserFile(path, maxStoreBytes)
    try {
      return { ...contentsOf(bytes, path, password), name, password }
    } catch (error) {
      if (!(error instanceof StorePasswordError) || otherPassword === undefined) throw error
      return { ...contentsOf(bytes, path, otherPassword), name, password }
    }
  } catch (error) {
    const passwordKey = nameOf(config, `${kind}.password`)
    let message = `${name} is truncated, malformed or in an unsupported variant: ${messageOf(error)}`
    if (error instanceof ConfigError) message = `${key}: ${error.message}`
    else if (error instanceof StorePasswordError) {
      const problem = password === undefined ? 'must be set' : 'is wrong, or the file is corrupt'
      message = `${name} cannot be opened: ${passwordKey} ${problem}`
    }
    throw new ConfigError(message, { cause: error })
  }
}

function formatOf(bytes: Buffer): 'JKS' | 'JCEKS' | 'PKCS12' | 'DER' | 'PEM' {
  const start = bytes.toString('hex', 0, 8)
  if (start.startsWith('feedfeed')) return 'JKS'
  if (start.startsWith('cececece')) return 'JCEKS'
  // PKCS12 starts with an ASN.1 sequence tag and length, followed by the version number 3.
  if (/^30(?:[0-7].|80|81..|82.{4}|83.{6})020103/.test(start)) return 'PKCS12'
  // One certificate in DER, as Windows and `keytool -exportcert` write it.
  return /^3082.{4}30/.test(start) ? 'DER' : 'PEM'
}

function contentsOf(bytes: Buffer, path: string, password: string | undefined): StoreContents {
  const format = formatOf(bytes)
  if (format === 'JKS') return readJks(bytes, password)
  if (format === 'JCEKS') {
    throw new ConfigError(
      `${path} is a JCEKS store, which is not supported; convert it with: keytool -importkeystore ` +
        `-srckeystore "${path}" -srcstoretype JCEKS -destkeystore "${path}.p12" -deststoretype PKCS12`,
    )
  }
  if (format === 'PKCS12') return readPkcs12(bytes, password)
  if (format === 'DER') {
    return { certificates: [stored(new X509Certificate(bytes), true)], privateKey: undefined }
  }
  return readPem(decodeText(bytes, path))
}
