// The little that is read from the XML of S3 and STS.

import type { HttpResponse } from '@klamm/base/node'
import sax from 'sax'

/** Nothing else of an error response is used, because S3 repeats the session token in it. */
export function errorCodeOf({ body }: HttpResponse): string {
  const [code = ''] = textsIn(body.toString('utf8', 0, 4096)).get('Code') ?? []
  return /^[A-Za-z][A-Za-z0-9.]{0,63}$/.test(code) ? code : ''
}

/**
 * The texts of the elements, by name, up to the first error. An element counts once it is closed,
 * so the root is there only if the document is whole.
 */
export function textsIn(xml: string): ReadonlyMap<string, readonly string[]> {
  const texts = new Map<string, string[]>()
  const parser = sax.parser(true)
  let text = ''
  parser.onopentag = () => {
    text = ''
  }
  parser.ontext = parser.oncdata = part => {
    text += part
  }
  parser.onclosetag = name => {
    if (texts.get(name)?.push(text) === undefined) texts.set(name, [text])
    text = ''
  }
  const invalid = new Error('invalid XML')
  parser.onerror = () => {
    throw invalid
  }
  try {
    parser.write(xml.trimStart())
  } catch (error) {
    // The callers report what is missing; the parser's message could quote a secret.
    if (error !== invalid) throw error
  }
  return texts
}
