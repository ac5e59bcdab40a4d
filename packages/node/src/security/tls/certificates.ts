// The TLS options of a listener, from Kafka's ssl configs. Key and trust stores are reloaded when
// their files change, so that a certificate is renewed without a restart.

import type { X509Certificate } from 'node:crypto'
import { ConfigError, type Logger, messageOf, type Timer } from '@klamm/base/env'
import {
  nodeClock,
  nodeModule,
  readUserFile,
  type TlsListenOptions,
  type TlsSource,
} from '@klamm/base/node'
import type { CertificateReport } from '@klamm/broker'
import { listenerValue } from '@klamm/broker/config'
import { expiryNotices, type LoadedCertificates, watchedCertificates } from './expiry.ts'
import {
  identityOptions,
  maxStoreBytes,
  negotiationOptions,
  type SslConfig,
  storeTypeWarnings,
  trustOptions,
} from './index.ts'
import { OpenConnections } from './open-connections.ts'
import { readPem } from './pem.ts'

/**
 * Returns the TLS options of a listener. Throws ConfigError if its TLS configs or stores are
 * invalid. The store files are checked for changes every `checkMs`.
 */
export function certificatesOf(
  config: ReadonlyMap<string, string>,
  listener: string,
  log: Logger,
  checkMs?: number,
  loaded?: LoadedCertificates,
): TlsSource {
  const ssl: SslConfig = name => listenerValue(config, listener, name) || undefined
  return tlsSourceOf(ssl, listener, log, checkMs, loaded)
}

/**
 * Loads the key store and trust store, and polls their files for changes. Throws ConfigError if the
 * initial load fails.
 *
 * The contents of the files are remembered just before the initial load. So even a change that
 * happens before polling starts is noticed.
 */
export function tlsSourceOf(
  ssl: SslConfig,
  listener: string,
  log: Logger,
  checkMs = 5_000,
  loaded: LoadedCertificates = new Map(),
): TlsSource {
  const files = [ssl('ssl.keystore.location'), ssl('ssl.truststore.location')]
  const open = new OpenConnections(listener, log)
  const load = (): TlsListenOptions => {
    try {
      const options = optionsOf(ssl, message => log.warn(message, { listener }))
      nodeModule('tls').createSecureContext(options)
      loaded.set(listener, certificatesIn(options, listener))
      open.trust(parsed(options.ca))
      return options
    } catch (error) {
      const reason = messageOf(error)
      throw new ConfigError(`cannot set up TLS for listener ${listener}: ${reason}`, {
        cause: error,
      })
    }
  }
  let seen = contentsOf(files)
  let options = load()
  const warnOfExpiry = expiryLog(() => loaded.get(listener) ?? [], log)
  warnOfExpiry()
  const reloadIfChanged = (onChange: (options: TlsListenOptions) => void): void => {
    const contents = contentsOf(files)
    if (contents === seen) return
    seen = contents
    try {
      options = load()
      onChange(options)
      log.info('reloaded the key store and trust store', { listener })
    } catch (error) {
      // A file may be half written; the reload is retried when it changes again.
      const reason = error instanceof ConfigError ? error.message : error
      log.warn('reloading certificates failed; the previous ones stay in use', { reason })
    }
  }
  return {
    get options() {
      return options
    },
    admit: socket => open.add(socket),
    watch(onChange) {
      let timer: Timer
      const wait = (): void => {
        timer = nodeClock.setTimer(checkMs, () => {
          reloadIfChanged(onChange)
          open.endInvalid()
          warnOfExpiry()
          wait()
        })
      }
      wait()
      return () => timer.cancel()
    },
  }
}

function parsed(pem: TlsListenOptions['ca']): X509Certificate[] {
  return readPem([pem ?? []].flat().join('\n')).certificates.map(each => each.certificate)
}

function certificatesIn(
  { cert, ca, requestCert = false }: TlsListenOptions,
  listener: string,
): CertificateReport[] {
  const stores = { listener, chain: parsed(cert), trusted: parsed(ca), verifiesPeers: requestCert }
  return watchedCertificates(stores, nodeClock.wallMs())
}

const reminderMs = 86_400_000

/** Returns a function that logs the notices when they change, and otherwise once a day. */
function expiryLog(certificates: () => readonly CertificateReport[], log: Logger): () => void {
  let last = { text: '', atMs: 0 }
  return () => {
    const notices = expiryNotices(certificates(), nodeClock.wallMs())
    const now = { text: notices.map(each => each.message).join(), atMs: nodeClock.monotonicMs() }
    if (now.text === last.text && now.atMs < last.atMs + reminderMs) return
    last = now
    for (const { message } of notices) log.warn(message)
  }
}

/**
 * Returns the files' contents, to detect changes. A file that cannot be read counts as empty here;
 * the read error is reported later, when the stores are loaded.
 */
function contentsOf(files: readonly (string | undefined)[]): string {
  const texts = files.map(file => {
    try {
      return file === undefined ? '' : readUserFile(file, maxStoreBytes).toString('latin1')
    } catch {
      return ''
    }
  })
  return texts.join('\n')
}

function optionsOf(ssl: SslConfig, warn: (message: string) => void): TlsListenOptions {
  const identity = identityOptions(ssl)
  if (identity === undefined) {
    throw new ConfigError(
      'a certificate is needed: set ssl.keystore.location, or ssl.keystore.key and ' +
        'ssl.keystore.certificate.chain',
    )
  }
  for (const warning of storeTypeWarnings(ssl)) warn(warning)
  return { ...identity, ...clientAuthOf(ssl, warn), ...negotiationOptions(ssl, warn) }
}

/** `ca` is always set: without it Node would accept client certificates from every public CA. */
function clientAuthOf(ssl: SslConfig, warn: (message: string) => void): TlsListenOptions {
  const clientAuth = ssl('ssl.client.auth')?.trim().toLowerCase()
  const isRequired = clientAuth === 'required'
  if (!isRequired && clientAuth !== 'requested') {
    const anyClient = { ca: [], requestCert: false, rejectUnauthorized: false }
    try {
      // Load the trust store even without client authentication: OpenSSL uses its certificates to
      // complete the broker's own chain.
      return { ...anyClient, ...trustOptions(ssl) }
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      warn(`${error.message} (ignored because ssl.client.auth is none)`)
      return anyClient
    }
  }
  const trust = trustOptions(ssl)
  if (trust === undefined) {
    const problem =
      `ssl.client.auth is ${clientAuth}, but no client certificate can be verified: ` +
      'set ssl.truststore.location to a file with the CAs that sign client certificates'
    if (isRequired) throw new ConfigError(problem)
    warn(problem)
  }
  return { ca: [], ...trust, requestCert: true, rejectUnauthorized: isRequired }
}
