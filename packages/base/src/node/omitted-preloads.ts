// The application's preloads do not run in Klamm's threads, but may have set up TLS or DNS. The
// threads get the CAs of `tls.setDefaultCACertificates`, and name the remedy for anything else.

import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { omitsPreloads } from './launch-options.ts'
import { nodeModule } from './node-module.ts'

/** Another runtime may lack these. */
interface DefaultCas {
  getCACertificates?(type: 'default' | 'bundled'): string[]
  setDefaultCACertificates?(certificates: string[]): void
}

const dataKey = 'klamm.addedCas'
/** Undefined unless this thread has started without a preload. */
const addedCas = getEnvironmentData(dataKey) as readonly string[] | undefined
let hasAddedCas = false

/** Call before a thread is started. */
export function noteOmittedPreloads(): void {
  if (getEnvironmentData(dataKey) !== undefined || !omitsPreloads()) return
  const tls = nodeModule('tls') as DefaultCas
  const bundled = new Set(tls.getCACertificates?.('bundled'))
  const added = tls.getCACertificates?.('default').filter(each => !bundled.has(each))
  setEnvironmentData(dataKey, added ?? [])
}

/** Call before a connection that relies on the default CAs. */
export function trustApplicationCas(): void {
  if (hasAddedCas || !addedCas?.length) return
  hasAddedCas = true
  const tls = nodeModule('tls') as DefaultCas
  const own = tls.getCACertificates?.('default') ?? []
  const missing = addedCas.filter(each => !own.includes(each))
  if (missing.length > 0) tls.setDefaultCACertificates?.([...own, ...missing])
}

/** Adds the remedy to the error of a connection, if a preload could have prevented it. */
export function withPreloadRemedy(error: unknown): unknown {
  if (addedCas === undefined || !(error instanceof Error) || omitsPreloads()) return error
  const code = `${Object(error).code ?? Object(error.cause).code}`
  if (!/CERT|UNABLE_TO_|^ERR_(TLS|SSL)_|^(EPROTO|ENOTFOUND|EAI_AGAIN)$/.test(code)) return error
  error.message +=
    "; the modules of --require and --import do not run in Klamm's threads. If one of them sets " +
    'up TLS or DNS, set KLAMM_THREAD_PRELOADS=true'
  return error
}
