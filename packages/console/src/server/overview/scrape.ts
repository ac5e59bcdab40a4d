// Reads the cluster's metrics for the console. The metrics come directly from the `cluster` object
// if that option is set, and otherwise from the URLs in `metricsUrls`.

import { Buffer } from 'node:buffer'
import { type Clock, Deadline, type Logger } from '@klamm/base/env'
import type { Settings } from '../options.ts'

/** The scrape timeout. It exceeds the 2 s that Klamm's metrics endpoint waits for a hung broker. */
const timeoutMs = 5_000

/** Maximum response size: several times the size of the metrics of a broker with 10,000 topics. */
const maxBytes = 64 * 1024 * 1024

type Scrape = (clock: Clock) => Promise<string>

/**
 * Returns a function that reads the metrics, or undefined if the console has no metrics source.
 * Concurrent calls of that function share one scrape.
 */
export function scraperOf(settings: Settings, log: Logger): Scrape | undefined {
  const scrape = scrapeOf(settings, log)
  if (scrape === undefined) return undefined
  let running: Promise<string> | undefined
  return clock => {
    running ??= scrape(clock).finally(() => {
      running = undefined
    })
    return running
  }
}

/** If a metrics URL cannot be read, the failure is logged once, and the result omits that URL. */
function scrapeOf(settings: Settings, log: Logger): Scrape | undefined {
  const { cluster, metricsUrls = [], metricsToken } = settings
  if (cluster !== undefined) return () => cluster.metrics({ level: 'topic' })
  if (metricsUrls.length === 0) return undefined
  const failing = new Set<string>()
  const scrapeOne = async (url: string, clock: Clock): Promise<string> => {
    try {
      const text = await download(url, metricsToken, clock)
      failing.delete(url)
      return text
    } catch (error) {
      const { host } = new URL(url)
      if (!failing.has(url)) log.warn(`the console cannot read the metrics of ${host}`, { error })
      failing.add(url)
      return ''
    }
  }
  const urls = [...new Set(metricsUrls)]
  return async clock => (await Promise.all(urls.map(url => scrapeOne(url, clock)))).join('\n')
}

async function download(given: string, token: string | undefined, clock: Clock): Promise<string> {
  using deadline = new Deadline(clock, timeoutMs, 'reading the metrics')
  const url = new URL(given)
  if (url.pathname === '/') url.pathname = '/metrics'
  url.searchParams.set('level', 'topic')
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const response = await fetch(url, { headers, signal: deadline.signal, redirect: 'error' })
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length
    if (bytes > maxBytes) throw new Error(`the response is larger than ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  if (!response.ok) throw new Error(`the response has status ${response.status}`)
  return Buffer.concat(chunks).toString()
}
