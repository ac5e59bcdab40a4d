// Serves the files of the browser UI, which contain no data and need no session.
//
// The page is served with and without a trailing slash. Frameworks and proxies redirect one to the
// other, so a redirect of our own could form a loop. All URLs are relative, because a proxy may
// have removed the start of the path.

import { Hono } from 'hono'
import type { Mount } from './sessions.ts'
import { loadAssets } from './ui-assets.ts'

export function uiRoutes() {
  return new Hono<{ Bindings: Mount }>().get('/:name?', async c => {
    const { fullPath, basePath } = c.env
    const directory = fullPath === basePath ? directoryOf(basePath) : undefined
    const asset = (await loadAssets()).get(c.req.param('name') ?? 'index.html')
    if (asset === undefined) return await c.notFound()
    const headers = { 'content-type': asset.type, 'cache-control': 'no-cache', etag: asset.etag }
    if (c.req.header('if-none-match') === asset.etag) return c.body(null, 304, headers)
    if (directory === undefined) return c.body(asset.body, 200, headers)
    const page = new TextDecoder().decode(asset.body)
    const moved = page.replaceAll(/ (?:href|src)="/g, start => start + directory)
    return c.body(moved, 200, headers)
  })
}

/**
 * The URL of `path` with a trailing slash, relative to `path`. A mount path with parameters is the
 * visitor's text, so whatever has a meaning in HTML is encoded.
 */
function directoryOf(path: string): string {
  const name = path.slice(path.lastIndexOf('/') + 1)
  const encode = (char: string) => `%${char.charCodeAt(0).toString(16).padStart(2, '0')}`
  return `./${name.replaceAll(/[^\w.~%!$()*+,;=:@-]/g, encode)}/`
}
