// The manual's site, built by VitePress and used in Chromium.

import { spawnSync } from 'node:child_process'
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { buildSite, generator, installGenerator, serveSite } from '../../../scripts/site/site.ts'
import { chromiumPath, launchChromium, watchedPage } from '../console-browser/browser.ts'

const timeout = 1_200_000

/** Runs in the page. Plain text with lines or arrows in it is a diagram. */
const misfits = `[...document.querySelectorAll('html, main :is(pre, table)')].flatMap(element => {
  const start = element.textContent.trim().slice(0, 40)
  const isCutOff = element.scrollWidth > element.clientWidth + 1
  if (isCutOff || element.getBoundingClientRect().right > innerWidth) return 'cut off: ' + start
  const isText = element.matches('.language-text > pre, .language- > pre')
  if (!isText || !/[─│]|\\+--|-->/.test(element.textContent)) return []
  const heights = [...element.querySelectorAll('.line')].map(line => line.offsetHeight)
  const lineHeight = parseFloat(getComputedStyle(element.querySelector('code')).lineHeight)
  return Math.max(...heights) > 1.5 * lineHeight ? 'wrapped: ' + start : []
})`

/** All pages have the same styles. This lays one out without loading or painting it. */
function misfitsOf(page: Page, body: string): Promise<string[]> {
  return page.evaluate(`{
    document.body.innerHTML = ${JSON.stringify(body)}
    const found = ${misfits}
    document.body.innerHTML = ''
    found
  }`)
}

describe.skipIf(chromiumPath === undefined)('the site', { timeout }, () => {
  let directory: string
  let browser: Browser
  /** The directory of the repository's own site, which takes minutes to build. */
  let manual: string

  beforeAll(async () => {
    directory = temporaryDirectory()
    await installGenerator()
    manual = await built(repositoryRoot)
    browser = await launchChromium(chromiumPath!)
  }, timeout)

  afterAll(async () => {
    await browser?.close()
  })

  /** A repository with this home page. */
  function repositoryWith(readme: string): string {
    const root = temporaryDirectory(directory)
    mkdirSync(join(root, 'docs/reference/api'), { recursive: true })
    writeFileSync(join(root, 'README.md'), `${readme}\n\n[manual](docs/README.md)\n`)
    writeFileSync(join(root, 'docs/README.md'), '# Manual\n\n## All\n\n- [API](reference/api)\n')
    return root
  }

  async function built(root: string): Promise<string> {
    const out = temporaryDirectory(directory)
    await buildSite(root, out)
    return out
  }

  async function serve(out: string): Promise<string> {
    const server = await serveSite(out, 0)
    onTestFinished(() => {
      server.close().closeAllConnections()
    })
    const { address, port } = server.address() as AddressInfo
    expect(address).toBe('127.0.0.1')
    return `http://${address}:${port}/`
  }

  async function open(out: string) {
    const url = await serve(out)
    const watched = await watchedPage(browser, [url])
    await watched.page.goto(url)
    // Until Vue has mounted, the buttons do nothing.
    await watched.page.waitForFunction('document.querySelector("#app").__vue_app__')
    return watched
  }

  function resultsOf(page: Page): Promise<(string | null)[]> {
    return page.locator('a.result').evaluateAll(all => all.map(each => each.getAttribute('href')))
  }

  test("the generator's settings type-check", () => {
    const tsc = join(repositoryRoot, 'node_modules/.bin/tsc')
    const checked = spawnSync(tsc, ['-p', generator], { encoding: 'utf8' })
    expect(checked).toMatchObject({ status: 0, stdout: '' })
  })

  test('the search leads to the guides, and no request leaves the site', async () => {
    const { page, problems } = await open(manual)
    await page.getByRole('link', { name: 'the examples' }).click()
    await page.locator('main').getByRole('link', { name: 'Live output' }).click()
    await page.locator('main').getByRole('link', { name: 'page.html' }).last().click()
    await page.getByRole('heading', { name: 'examples/live-output/page.html' }).waitFor()

    await page.getByRole('button', { name: 'Search' }).click()
    const wanted = {
      'blue-green': /^\/docs\/run\/scaling\.html#.*deploy/,
      'exactly once': /^\/docs\/streams\/transactions\.html#exactly-once/,
      saga: /^\/docs\/queues\/undo\.html/,
      'unique jobs': /^\/docs\/queues\/jobs\.html#unique/,
      'zero downtime': /^\/docs\/run\/scaling\.html#.*deploy/,
      'delayed job': /^\/docs\/queues\/jobs\.html#delay/,
      recurring: /^\/docs\/queues\/jobs\.html#cron/,
      'rate limit': /^\/docs\/queues\/jobs\.html#rate-limit/,
      DLQ: /^\/docs\/queues\/jobs\.html#dead-letters/,
      'parent child': /^\/docs\/queues\/flows\.html/,
      'high availability': /^\/docs\/run\/scaling\.html/,
      dashboard: /^\/docs\/operate\/console\.html/,
      retry: /^\/docs\/queues\/jobs\.html#retr/,
    }
    for (const [query, guide] of Object.entries(wanted)) {
      await page.locator('#localsearch-input').fill(query)
      await expect
        .poll(async () => (await resultsOf(page)).slice(0, 3))
        .toContainEqual(expect.stringMatching(guide))
      expect((await resultsOf(page))[0]).not.toMatch(/\/(?:reference|internals)\//)
    }
    await page.locator('a.result[href^="/docs/queues/jobs.html#retr"] .titles').click()
    await page.getByRole('heading', { level: 1, name: 'Job queues' }).waitFor()
    expect(problems).toEqual([])
  })

  test.each([1360, 375])('at %i px, no code, diagram or table is cut off', async width => {
    const url = await serve(manual)
    // The pages are complete without their scripts, which would take most of the time.
    await using context = await browser.newContext({
      viewport: { width, height: 800 },
      javaScriptEnabled: false,
    })
    const page = await context.newPage()
    const paths = globSync('**/*.html', { cwd: manual })
    expect(paths).toContain('docs/start/which-way-to-run.html')
    await page.goto(url)
    await page.evaluate('Promise.all([...document.fonts].map(font => font.load()))')
    const bodyOf = (path: string) => readFileSync(join(manual, path), 'utf8').split('<body>')[1]!
    const problems: string[] = []
    for (const path of paths) {
      problems.push(...(await misfitsOf(page, bodyOf(path))).map(each => `${path}: ${each}`))
    }
    expect(problems).toEqual([])

    const wide = bodyOf('docs/queues/jobs.html').replace('<td', '<td style="min-width: 2000px"')
    expect(await misfitsOf(page, wide)).toEqual([expect.stringMatching(/^cut off: option/)])
  })

  test('what Vue would interpret stays text, and programs are highlighted', async () => {
    const text = '<T> of Queue<T> is {{ 1 + 1 }} at 12:100:00 {a}'
    const code = '```ts run\nconst a = "{{ b }}"\n```'
    const root = repositoryWith(`# Home\n\n${text}\n\n\`{{ c }}\` <!-- d -->\n\n${code}`)
    const { page, problems } = await open(await built(root))
    const paragraphs = await page.locator('main p').allInnerTexts()
    expect(paragraphs).toEqual([text, '{{ c }}', 'manual'])
    expect(await page.locator('main pre').textContent()).toBe('const a = "{{ b }}"')
    expect(await page.locator('main pre span[style]').first().textContent()).toBe('const')
    expect(problems).toEqual([])
  })

  test('a link to a missing page, file or anchor fails the build', async () => {
    const links = '[a](gone.md) [b](gone.yaml) [c](docs/README.md#gone) [d](#1-a_b--c)'
    const root = repositoryWith(`# Home\n\n${links}\n\n## 1. \`a_b\` & c`)
    const lines = [
      'the site has broken links:',
      '/index.html: no page ./gone.html',
      '/index.html: no page gone.yaml',
      '/index.html: no anchor /docs/#gone',
    ]
    await expect(buildSite(root, join(root, 'out'))).rejects.toThrow(new Error(lines.join('\n')))
    expect(existsSync(join(root, 'out'))).toBe(false)
  })
})
