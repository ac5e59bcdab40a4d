// Where users' code has made a call. It is only shown in messages, and decides nothing.

import { dirname, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The innermost frame is often a helper that all queries share. */
const maxFrames = 3

/** The text is built on demand, because formatting a stack costs more than most calls. */
export function callPlace(): () => string {
  const error = new Error()
  return () => {
    const frames = `${error.stack}`.matchAll(/^ +at (?!async )(?:.*? \()?(.+):(\d+):\d+\)?$/gm)
    const all = [...frames].map(([, file = '', line]) => {
      return { file: file.startsWith('file:') ? fileURLToPath(file) : file, line }
    })
    const own = dirname(all[0]?.file ?? '')
    const places = all
      .filter(({ file }) => dirname(file) !== own && !/^node:|\bnode_modules\b/.test(file))
      .map(({ file, line }) => `${relative('', file)}:${line}`)
    return places.length === 0 ? '' : ` (at ${places.slice(0, maxFrames).join(', from ')})`
  }
}
