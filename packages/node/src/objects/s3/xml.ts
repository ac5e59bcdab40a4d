// The little that is read from the XML of S3 and STS.

import type { HttpResponse } from '@klamm/base/node'

/** Nothing else of an error response is used, because S3 repeats the session token in it. */
export function errorCodeOf({ body }: HttpResponse): string {
  return (
    /<Code>([A-Za-z][A-Za-z0-9.]{0,63})<\/Code>/.exec(body.toString('utf8', 0, 4096))?.[1] ?? ''
  )
}

const entities: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
}

export function textsOf(xml: string, element: string): string[] {
  return [...xml.matchAll(new RegExp(`<${element}>([^<]*)</${element}>`, 'g'))].map(
    ([, text = '']) =>
      text.replaceAll(
        /&(?:#(x[\da-f]{1,5}|\d{1,6})|(amp|lt|gt|quot|apos));/gi,
        (whole, number, name) =>
          number === undefined
            ? (entities[name] ?? whole)
            : String.fromCodePoint(Number(`0${number}`)),
      ),
  )
}
