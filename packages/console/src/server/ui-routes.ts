// Serves the files of the browser UI, which contain no data and need no session, and exchanges the
// token in the URL for a cookie.

import { Hono } from 'hono'
import type { Mount, Sessions } from './sessions.ts'
import { loadAssets } from './ui-assets.ts'

export function uiRoutes(sessions: Sessions) {
  return new Hono<{ Bindings: Mount }>().get('/:name?', async c => {
    const { search, searchParams } = new URL(c.req.url)
    const { fullPath, basePath } = c.env
    // Redirects are relative, like all of the UI's URLs, so that they work behind a proxy.
    if (fullPath === basePath) return c.redirect(`./${basePath.split('/').at(-1)}/${search}`, 303)
    const token = searchParams.get('token')
    if (token !== null) {
      sessions.acceptToken(c, token)
      return c.redirect('./', 303)
    }
    const asset = (await loadAssets()).get(c.req.param('name') ?? 'index.html')
    if (asset === undefined) return await c.notFound()
    const headers = { 'content-type': asset.type, 'cache-control': 'no-cache', etag: asset.etag }
    if (c.req.header('if-none-match') === asset.etag) return c.body(null, 304, headers)
    return c.body(asset.body, 200, headers)
  })
}
