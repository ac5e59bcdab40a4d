// Names the path of an HTTP request. The form of a word does not tell a route from a value, as in
// `/users/search` and `/users/alice`, so a name shows only words of a fixed list.

import { createHash } from 'node:crypto'

/** Each also with a final `s`. */
const routeWords = new Set(
  `account add admin api auth authorize balance batch book booking bulk cancel capture cart charge
  check checkout comment complete config confirm create customer data delete deliver document email
  event file get graphql health hook import index internal inventory invoice item job list log login
  logout mail message notification notify order outbox pay payment payout post price product profile
  publish query record refund release report reservation reserve reset rpc search send session ship
  shipment sms status stock subscription sync task ticket token transaction transfer update upload
  user verify webhook`.split(/\s+/),
)
const word = /^[a-z_.-]{1,20}$/

/** A segment that is no word counts as an id, so all of them share a name. */
export function requestName(method: string, path: string): string {
  const parts = path
    .split('/', 8)
    .map(part => (word.test(part) || /^(v\d)?$/.test(part) ? part : '*'))
  return withoutRareWords(`${method} ${parts.join('/')}`)
}

/**
 * Replaces the other words of the paths in `text` with 12 bits of their hash. These tell routes
 * apart in every run, and are too few to give a value away. Users may write either form.
 */
export function withoutRareWords(text: string): string {
  const shown = (part: string): string =>
    !word.test(part) || routeWords.has(part) || routeWords.has(part.replace(/s$/, ''))
      ? part
      : `~${createHash('sha256').update(part).digest('hex').slice(0, 3)}`
  return text.replace(/(?<=^|[A-Z] )\/[^\s#]*/g, path => path.split('/').map(shown).join('/'))
}
