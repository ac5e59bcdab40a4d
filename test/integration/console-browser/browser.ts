// Headless Chromium for the console's tests, and pages that record everything that must not happen:
// script errors, violations of the content security policy, and requests to another origin.

import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import type { Browser, Page } from 'playwright-core'

/** The value of the `CHROMIUM` environment variable, or else the first Chromium on PATH. */
export const chromiumPath: string | undefined =
  process.env.CHROMIUM ??
  (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap(directory => ['chromium', 'chromium-browser'].map(name => join(directory, name)))
    .find(path => existsSync(path))

/** This list replaces Playwright's default list of disabled features. */
const disabledFeatures = [
  // Background networking.
  'AimEnabled',
  'MediaRouter',
  'NetworkTimeServiceQuerying',
  'OptimizationHints',
  'PreconnectToSearch',
  // Parts of the browser's window that are web pages, and cost seconds of CPU time.
  'InitialWebUI',
  'WebUIOmniboxAimPopup',
  'WebUIOmniboxPopup',
  'WebUIReloadButton',
]

export async function launchChromium(executablePath: string): Promise<Browser> {
  const { chromium } = await import('playwright-core')
  return await chromium.launch({
    executablePath,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--no-proxy-server',
      `--disable-features=${disabledFeatures.join()}`,
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  })
}

/** Small, because every frame is drawn by the CPU. */
export const viewport = { width: 900, height: 600 }

export interface WatchedPage {
  readonly page: Page
  /**
   * The problems recorded so far. A test that expects one, such as `400 POST topics`, removes it
   * from the list.
   */
  readonly problems: string[]
}

/** A page that may request only URLs that start with one of `roots`. */
export async function watchedPage(
  browser: Browser,
  roots: readonly string[],
): Promise<WatchedPage> {
  const context = await browser.newContext({
    locale: 'en-US',
    timezoneId: 'UTC',
    colorScheme: 'light',
    reducedMotion: 'reduce',
    viewport,
  })
  context.setDefaultTimeout(60_000)
  const page = await context.newPage()
  const problems: string[] = []
  page.on('pageerror', error => problems.push(`uncaught: ${error.stack}`))
  // Chromium reports policy violations here. Failed responses are recorded with their URL instead.
  page.on('console', message => {
    if (message.text().startsWith('Failed to load resource')) return
    if (['error', 'warning'].includes(message.type())) problems.push(`console: ${message.text()}`)
  })
  context.on('request', request => {
    const url = request.url()
    if (!roots.some(root => url.startsWith(root))) problems.push(`foreign request: ${url}`)
  })
  context.on('response', response => {
    if (response.status() < 400) return
    const path = new URL(response.url()).pathname.replace(/^.*\/api\/v1\//, '')
    problems.push(`${response.status()} ${response.request().method()} ${path}`)
  })
  return { page, problems }
}
