// Finds what a `$ref` points to, in a schema and its references. Nothing is ever fetched.

import { InvalidSchema, type SchemaSource } from '../format.ts'
import { isObject, type JsonObject, parseSchemaJson } from '../json-text.ts'
import { inReference, referencesOf } from '../references.ts'
import { shortened, shown } from '../values.ts'

/** A part of a document. */
export interface Place {
  readonly json: unknown
  /** What messages call it, such as `#/properties/id`. */
  readonly path: string
  /** The URI that its `$ref` is relative to. */
  readonly base: string
  /** Before draft 2019-09, the keywords beside a `$ref` have no effect. */
  readonly isOldDraft: boolean
}

const rootUri = 'schema://registry/root'
const maxUriLength = 2000
const maxPathLength = 300
const dataKeywords = new Set(['const', 'default', 'enum', 'examples'])
const mapKeywords = new Set([
  '$defs',
  'definitions',
  'dependencies',
  'dependentSchemas',
  'patternProperties',
  'properties',
])

export class Documents {
  readonly root: Place
  readonly #byUri = new Map<string, Place>()
  readonly #byName = new Map<string, Place>()
  readonly #bases = new Map<unknown, string>()

  constructor(source: SchemaSource) {
    for (const { name, source: referenced } of referencesOf(source)) {
      const add = (): Place => this.#add(referenced.schema, name, resolved(name, rootUri))
      this.#byName.set(name, inReference(name, add))
    }
    this.root = this.#add(source.schema, '', rootUri)
  }

  child(place: Place, key: string | number): Place {
    const { json, path, base, isOldDraft } = place
    const has = typeof json === 'object' && json !== null && Object.hasOwn(json, key)
    const value = has ? (json as JsonObject)[key] : undefined
    return {
      json: value,
      path: path.length > maxPathLength ? path : `${path}/${shortened(String(key))}`,
      base: this.#bases.get(value) ?? base,
      isOldDraft,
    }
  }

  resolve(ref: string, from: Place): Place {
    const [name = '', fragment = ''] = ref.split('#')
    const uri = name === '' ? from.base : resolved(name, from.base)
    let place = this.#byUri.get(uri) ?? this.#byName.get(name)
    if (fragment !== '' && !fragment.startsWith('/')) {
      place = place && this.#byUri.get(`${place.base}#${fragment}`)
    } else {
      for (const step of decoded(fragment).split('/').slice(1)) {
        place = place && this.child(place, step.replaceAll('~1', '/').replaceAll('~0', '~'))
      }
    }
    if (place?.json !== undefined) return place
    throw new InvalidSchema(
      `${from.path} has the $ref ${shown(ref)}, which is not in the schema or its references. ` +
        'A URL is never fetched: register that schema, and add it as a reference.',
    )
  }

  #add(text: string, name: string, base: string): Place {
    const json = parseSchemaJson(text)
    const draft = isObject(json) ? json.$schema : undefined
    const isOldDraft = typeof draft !== 'string' || !/\/draft\/20\d\d-/.test(draft)
    const place = this.#index({ json, path: `${shortened(name)}#`, base, isOldDraft }, false)
    this.#byUri.set(base, place)
    return place
  }

  /** Records every `$id` and anchor. The keys of a map are names, not keywords. */
  #index(given: Place, isMap: boolean): Place {
    const { json } = given
    if (typeof json !== 'object' || json === null) return given
    const place = isObject(json) && !isMap ? this.#identify(given, json) : given
    for (const key of Object.keys(json)) {
      if (!isMap && dataKeywords.has(key)) continue
      this.#index(this.child(place, key), !isMap && mapKeywords.has(key))
    }
    return place
  }

  #identify(given: Place, json: JsonObject): Place {
    const id = json.$id ?? (given.isOldDraft ? json.id : undefined)
    const [name = '', fragment] = typeof id === 'string' ? id.split('#') : []
    const place = name === '' ? given : { ...given, base: resolved(name, given.base) }
    if (name !== '') {
      this.#bases.set(json, place.base)
      this.#byUri.set(place.base, place)
    }
    for (const anchor of [fragment, json.$anchor, json.$dynamicAnchor]) {
      if (typeof anchor === 'string') this.#byUri.set(`${place.base}#${anchor}`, place)
    }
    return place
  }
}

function resolved(name: string, base: string): string {
  const uri = URL.canParse(name, base) ? new URL(name, base).href : name
  if (uri.length <= maxUriLength) return uri
  throw new InvalidSchema(`The URI ${shown(uri)} has more than ${maxUriLength} characters.`)
}

function decoded(fragment: string): string {
  try {
    return decodeURIComponent(fragment)
  } catch {
    return fragment
  }
}
