// The pages of the site: the home page and everything that its links lead to, at the paths that
// they have in the repository. A linked source file or folder becomes a page too, so that no link
// needs a host.

import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'

export interface Site {
  /** Markdown by path. Every relative link in it has become a path from the site's root. */
  readonly pages: ReadonlyMap<string, string>
  readonly images: ReadonlySet<string>
}

const image = /\.(?:png|jpe?g|gif|svg|webp)$/
const fenced = /^ *(?<fence>`{3,})[\s\S]*?^ *\k<fence>/
/** It ends with its paragraph, and a backtick that is not closed by then is text. */
const codeSpan = /(?<ticks>`+)[^`](?:(?!\n *\n)[\s\S])*?\k<ticks>/
/** Matches the code of a page, with the flags `gm`. */
export const code = new RegExp(`${fenced.source}|${codeSpan.source}`)
/** In `[text](address "title")`, or in the definition `[name]: address`. */
const address = /(?<=\]\(|^\[[^\]\n]+\]: )(?!\w+:|#)([^)\s#]+)([^)\s]*)/
/** Code comes first, so that what looks like a link inside it is skipped. */
const codeOrLink = new RegExp(`${code.source}|${address.source}`, 'gm')
const unsearched = '---\nsearch: false\n---\n\n'
const unlisted = /^(?:\.|node_modules$|dist$|data$|__pycache__$|README\.md$)/

export function siteOf(root: string): Site {
  const pages = new Map<string, string>()
  const images = new Set<string>()
  // Iterating over a Set visits what is added meanwhile.
  const sources = new Set(['README.md'])
  for (const source of sources) {
    const page = pagePath(root, source)
    // The page of a folder begins with its README.
    if (pages.has(page) && source.endsWith('README.md')) continue
    const folder = statSync(join(root, source)).isDirectory() ? source : posix.dirname(source)
    const rewrite = (found: string, _: string, __: string, link?: string, anchor = ''): string => {
      if (link === undefined) return found
      const target = posix.join(folder, decodeURI(link)).replace(/\/$/, '')
      // The check of the built pages reports it.
      if (target.startsWith('..') || !existsSync(join(root, target))) return found
      if (image.test(target)) {
        images.add(target)
        return `/${encodeURI(target)}`
      }
      sources.add(target)
      return `${urlOf(pagePath(root, target))}${anchor}`
    }
    pages.set(page, textOf(root, source).replaceAll(codeOrLink, rewrite))
  }
  return { pages, images }
}

function pagePath(root: string, source: string): string {
  // VitePress skips hidden files and folders.
  const path = source.replaceAll(/(?<=^|\/)\.(?=\w)/g, 'dot-')
  if (statSync(join(root, source)).isDirectory()) return posix.join(path, 'index.md')
  if (path.endsWith('.md')) return path.replace(/(?<=^|\/)README\.md$/, 'index.md')
  // VitePress's router would take `page.html.html` for `page.md`.
  return `${path.replace(/\.html$/, '-html')}.md`
}

export function urlOf(page: string): string {
  return encodeURI(`/${page}`.replace(/\/index\.md$/, '/').replace(/\.md$/, '.html'))
}

function textOf(root: string, source: string): string {
  const path = join(root, source)
  if (statSync(path).isDirectory()) return folderText(path, source)
  const text = readFileSync(path, 'utf8')
  if (source.endsWith('.md')) return text
  const longestRun = Math.max(2, ...(text.match(/`+/g) ?? []).map(run => run.length))
  const fence = '`'.repeat(longestRun + 1)
  const block = `${fence}${languageOf(source)}\n${text.trimEnd()}\n${fence}`
  return `${unsearched}# \`${source}\`\n\n${block}\n`
}

function folderText(path: string, source: string): string {
  const names = namesIn(path).filter(name => !unlisted.test(name) && !image.test(name))
  const list = names.map(name => `- [\`${name}\`](${encodeURI(name)})`).join('\n')
  const readme = join(path, 'README.md')
  if (!existsSync(readme)) return `${unsearched}# \`${source}/\`\n\n${list}\n`
  return `${readFileSync(readme, 'utf8')}\n## Files in this folder\n\n${list}\n`
}

/** In a clone, only what git tracks: a local file may hold a password, or be a program's output. */
function namesIn(folder: string): string[] {
  const names = readdirSync(folder)
  if (!isInClone(folder)) return names
  const stdout = execFileSync('git', ['ls-files', '-z'], { cwd: folder, encoding: 'utf8' })
  const tracked = new Set(stdout.split('\0').map(path => path.split('/')[0]))
  return names.filter(name => tracked.has(name))
}

function isInClone(folder: string): boolean {
  const parent = dirname(folder)
  return existsSync(join(folder, '.git')) || (parent !== folder && isInClone(parent))
}

function languageOf(source: string): string {
  // Highlighting these hundreds of files would slow the build.
  if (/^(?:packages|test)\//.test(source)) return 'txt'
  const extension = posix.extname(source).slice(1)
  if (source.endsWith('Dockerfile')) return 'docker'
  if (['env', 'service'].includes(extension)) return 'ini'
  return /^(?:[cm]?[jt]s|tsx|json|yaml|html|sh|go|py|tf|java)$/.test(extension) ? extension : 'text'
}
