// Loads the static files of the console's UI. The published `klamm` package contains prebuilt files
// in `console-ui/`. In a source checkout, the files are built from packages/console/ui. That build
// waits for the first request, so that it does not slow down cluster startup.

import { createHash } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { extname } from 'node:path'
import type { buildUi } from './ui-build.ts'

export interface Asset {
  /** The Content-Type. */
  readonly type: string
  readonly body: Uint8Array<ArrayBuffer>
  /** The ETag header value, including its quotes. */
  readonly etag: string
}

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
}

let loaded: Promise<ReadonlyMap<string, Asset>> | undefined

/**
 * Returns the assets by file name. They are loaded once per process; a failed load is not cached,
 * so the next call tries again.
 */
export function loadAssets(): Promise<ReadonlyMap<string, Asset>> {
  loaded ??= readFiles().then(
    files => new Map([...files].map(([name, text]) => [name, assetOf(name, text)])),
    (error: unknown) => {
      loaded = undefined
      throw error
    },
  )
  return loaded
}

function assetOf(name: string, text: string): Asset {
  return {
    type: `${types[extname(name)] ?? 'text/plain'}; charset=utf-8`,
    body: new TextEncoder().encode(text),
    etag: `"${createHash('sha256').update(text).digest('base64url').slice(0, 16)}"`,
  }
}

async function readFiles(): Promise<ReadonlyMap<string, string>> {
  if (new URL(import.meta.url).pathname.endsWith('.ts')) {
    // The import path is computed at run time, so that the package build does not include
    // ui-build.ts and its bundler dependency in the published package.
    const builder = new URL('ui-build.ts', import.meta.url).href
    const module = (await import(builder)) as { buildUi: typeof buildUi }
    return (await module.buildUi()).files
  }
  const directory = new URL('console-ui/', import.meta.url)
  const files = new Map<string, string>()
  for (const name of await readdir(directory)) {
    files.set(name, await readFile(new URL(name, directory), 'utf8'))
  }
  return files
}
