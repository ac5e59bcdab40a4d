// Builds the site from a repository's Markdown files, and serves it
// (docs/internals/design/tools.md#the-manuals-site).

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { readFile } from '../repository.ts'
import { brokenLinks } from './built-links.ts'
import { navigationOf } from './navigation.ts'
import { siteOf } from './pages.ts'

export const generator = join(import.meta.dirname, 'generator')

export async function installGenerator(): Promise<void> {
  const { packageManager } = JSON.parse(readFile('package.json'))
  const install = ['install', '--frozen-lockfile', '--reporter=append-only']
  await run('installing VitePress', 'npx', ['-y', '--prefer-offline', packageManager, ...install])
}

/** Replaces the contents of `out`. If a link is broken, it rejects and leaves no site there. */
export async function buildSite(root: string, out: string): Promise<void> {
  // The pages import Vue and the theme, so they must be below the generator's node_modules.
  mkdirSync(join(generator, '.cache'), { recursive: true })
  const source = mkdtempSync(join(generator, '.cache', 'source-'))
  try {
    writeSource(root, source)
    rmSync(out, { recursive: true, force: true })
    const vitepress = join(generator, 'node_modules/vitepress/bin/vitepress.js')
    await run('VitePress', process.execPath, [vitepress, 'build', source, '--outDir', out])
  } finally {
    rmSync(source, { recursive: true })
  }
  const broken = brokenLinks(out)
  if (broken.length === 0) return
  rmSync(out, { recursive: true })
  throw new Error(`the site has broken links:\n${broken.join('\n')}`)
}

function writeSource(root: string, source: string): void {
  const { pages, images } = siteOf(root)
  for (const [path, text] of pages) {
    mkdirSync(dirname(join(source, path)), { recursive: true })
    writeFileSync(join(source, path), text)
  }
  for (const path of images) cpSync(join(root, path), join(source, 'public', path))
  cpSync(join(generator, 'vitepress'), join(source, '.vitepress'), { recursive: true })
  writeFileSync(join(source, 'navigation.json'), JSON.stringify(navigationOf(pages)))
}

async function run(what: string, command: string, args: readonly string[]): Promise<void> {
  const child = spawn(command, args, { cwd: generator, stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
  const [code, signal] = await once(child, 'close')
  if (code !== 0) throw new Error(`${what} failed (${signal ?? `exit code ${code}`}):\n${output}`)
}

/** Listens on loopback, unlike `vitepress preview`, which has no option for its address. */
export async function serveSite(directory: string, port: number): Promise<Server> {
  const sirv: (directory: string, options: object) => RequestListener = createRequire(
    join(generator, 'package.json'),
  )('sirv')
  const server = createServer(sirv(directory, { dev: true })).listen(port, '127.0.0.1')
  await once(server, 'listening')
  return server
}
