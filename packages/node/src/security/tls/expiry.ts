// Decides which certificates of a listener are watched, and what is reported about their expiry.

import type { X509Certificate } from 'node:crypto'
import type { CertificateReport } from '@klamm/broker'
import { peerListener } from '@klamm/broker/config'
import type { CodedNotice } from '@klamm/protocol/health-codes'

/** What one broker has loaded last, by listener. */
export type LoadedCertificates = Map<string, readonly CertificateReport[]>

/**
 * An expiry is reported this long before, but only in this last share of the lifetime: automatic
 * renewals usually happen when a third is left.
 */
const warning = { mostMs: 30 * 86_400_000, share: 1 / 4 }
/** A trust store may be an operating system's bundle. Those that expire next are watched. */
const maxTrusted = 20

export interface ListenerCertificates {
  readonly listener: string
  /** The broker's own certificate comes first. */
  readonly chain: readonly X509Certificate[]
  readonly trusted: readonly X509Certificate[]
  /** If not, the trust store only completes the chain. */
  readonly verifiesPeers: boolean
}

export function watchedCertificates(
  { listener, chain, trusted, verifiesPeers }: ListenerCertificates,
  wallMs: number,
): CertificateReport[] {
  const own = chain.slice(0, 1)
  const cas = [...chain, ...trusted].filter(each => each.fingerprint256 !== own[0]?.fingerprint256)
  const needed = new Set(own)
  // The loop also visits what it adds.
  for (const each of needed) for (const ca of cas) if (each.checkIssued(ca)) needed.add(ca)
  /** Of a CA that was renewed or cross-signed, the certificate that lasts longest counts. */
  const reports = (
    role: CertificateReport['role'],
    all: readonly X509Certificate[],
  ): CertificateReport[] => {
    const sorted = all
      .map(each => ({ listener, role, ...validityOf(each) }))
      .sort((a, b) => a.validToMs - b.validToMs)
    return [...new Map(sorted.map(each => [each.subject, each])).values()]
  }
  const others = reports('trusted', verifiesPeers ? cas.filter(each => !needed.has(each)) : [])
  others.sort((a, b) => Math.abs(a.validToMs - wallMs) - Math.abs(b.validToMs - wallMs))
  // A chain and a trust store are renewed separately, and peers depend on each.
  const issuers = [chain, verifiesPeers ? trusted : cas]
    .flatMap(store =>
      reports(
        'issuer',
        [...needed].slice(1).filter(each => store.includes(each)),
      ),
    )
    .sort((a, b) => b.validToMs - a.validToMs)
  return [
    ...reports('own', own),
    ...new Map(issuers.map(each => [each.subject, each])).values(),
    ...others.slice(0, maxTrusted),
  ]
}

function validityOf({
  subject = '',
  validFrom,
  validTo,
}: X509Certificate): Omit<CertificateReport, 'listener' | 'role'> {
  const [validFromMs, validToMs] = [Date.parse(validFrom), Date.parse(validTo)]
  const warnFromMs = validToMs - Math.min(warning.mostMs, (validToMs - validFromMs) * warning.share)
  return {
    subject: subject.replaceAll('\n', ',').slice(0, 200),
    validFromMs,
    validToMs,
    warnFromMs,
  }
}

const names = { own: 'certificate', issuer: 'CA certificate', trusted: 'trusted certificate' }

export function expiryNotices(
  certificates: readonly CertificateReport[],
  wallMs: number,
): CodedNotice[] {
  return certificates.flatMap(({ listener, role, subject, validFromMs, validToMs, warnFromMs }) => {
    const notice = (
      state: string,
      atMs: number,
      advice: string,
      isDegrading: boolean,
    ): CodedNotice => {
      const what = `the ${names[role]} "${subject}" of listener ${listener}`
      return {
        code: isDegrading ? 'certificate_invalid' : 'certificate_expiring',
        message: `${what} ${state} ${new Date(atMs).toISOString()}; ${advice}`,
        isDegrading,
        preventsRestart: isDegrading && listener === peerListener,
      }
    }
    if (role === 'own' && wallMs < validFromMs)
      return notice('is not valid before', validFromMs, 'check the clock', true)
    if (wallMs < warnFromMs) return []
    // No client may be using a trusted one any more.
    const advice = role === 'trusted' ? 'renew or remove it' : 'renew it'
    if (wallMs <= validToMs) return notice('expires at', validToMs, advice, false)
    return notice(
      'expired at',
      validToMs,
      `connections that need it fail, so ${advice}`,
      role !== 'trusted',
    )
  })
}
