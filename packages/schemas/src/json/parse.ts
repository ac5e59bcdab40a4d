// Checks the keywords of a JSON Schema, and turns it into nodes. Without `$schema` it is draft 7.

import { InvalidSchema, type SchemaSource } from '../format.ts'
import { isObject, type JsonObject, jsonText } from '../json-text.ts'
import { shown } from '../values.ts'
import { Documents, type Place } from './documents.ts'
import {
  type Assertions,
  countKeywords,
  type JsonType,
  jsonTypes,
  listKeywords,
  mapKeywords,
  type Node,
  nodeOf,
  numberKeywords,
  schemaKeywords,
} from './node.ts'

/** Every node that the schema reaches; the root is the first. */
export function parseJsonSchema(source: SchemaSource): [Node, ...Node[]] {
  const documents = new Documents(source)
  const known = new Map<unknown, Node>()
  // A list instead of recursion, because a chain of `$ref`s can be long.
  const queue: [Node, Place][] = []
  const nodeAt = (place: Place): Node => {
    const node = known.get(place.json) ?? nodeOf(place.path)
    if (!known.has(place.json)) queue.push([node, place])
    if (isObject(place.json)) known.set(place.json, node)
    return node
  }
  const root = nodeAt(documents.root)
  for (const [node, place] of queue) {
    const { json } = place
    if (json === false) node.assertions.type = []
    if (typeof json === 'boolean') continue
    if (!isObject(json)) {
      throw new InvalidSchema(
        `${place.path} must be a schema: an object or a boolean, not ${shown(json)}.`,
      )
    }
    node.hasDefault = json.default !== undefined
    const ref = json.$ref ?? json.$dynamicRef ?? json.$recursiveRef
    if (ref !== undefined) {
      if (typeof ref !== 'string') throw wrong(place, '$ref', 'a string')
      node.one.$ref = nodeAt(documents.resolve(ref, place))
      if (place.isOldDraft) continue
    }
    readNumbers(node.assertions, json, place)
    readAssertions(node.assertions, json, place)
    readSubschemas(node, json, place, (...keys) =>
      nodeAt(keys.reduce<Place>((parent, key) => documents.child(parent, key), place)),
    )
  }
  return [root, ...queue.slice(1).map(([node]) => node)]
}

function wrong({ path, json }: Place, keyword: string, expected: string): InvalidSchema {
  const value = shown((json as JsonObject)[keyword])
  return new InvalidSchema(`${path}/${keyword} must be ${expected}, not ${value}.`)
}

function isStrings(value: unknown): value is string[] {
  return Array.isArray(value) && value.every(each => typeof each === 'string')
}

/** Draft 4 has a flag beside the bound. */
const flagged = { exclusiveMinimum: 'minimum', exclusiveMaximum: 'maximum' } as const

function readNumbers(assertions: Assertions, json: JsonObject, place: Place): void {
  for (const keyword of [...numberKeywords, ...countKeywords]) {
    let value = json[keyword]
    if (
      typeof value === 'boolean' &&
      (keyword === 'exclusiveMinimum' || keyword === 'exclusiveMaximum')
    ) {
      value = value ? json[flagged[keyword]] : undefined
    }
    if (value === undefined) continue
    if (typeof value !== 'number' && typeof value !== 'bigint')
      throw wrong(place, keyword, 'a number')
    const number = Number(value)
    if (keyword === 'multipleOf' && number <= 0) throw wrong(place, keyword, 'above 0')
    if (
      countKeywords.some(each => each === keyword) &&
      !(Number.isInteger(number) && number >= 0)
    ) {
      throw wrong(place, keyword, 'an integer of at least 0')
    }
    assertions[keyword] = number
  }
}

function readAssertions(assertions: Assertions, json: JsonObject, place: Place): void {
  if (json.type !== undefined) {
    const types = [json.type].flat()
    if (!types.every((each): each is JsonType => jsonTypes.some(type => type === each))) {
      throw wrong(place, 'type', `one or more of ${jsonTypes.join(', ')}`)
    }
    assertions.type = [...new Set(types)]
  }
  if (Array.isArray(json.enum)) assertions.enum = json.enum
  else if (json.enum !== undefined) throw wrong(place, 'enum', 'an array')
  if (json.const !== undefined) {
    const text = jsonText(json.const, true)
    assertions.enum = assertions.enum?.filter(each => jsonText(each, true) === text) ?? [json.const]
  }
  if (typeof json.pattern === 'string') assertions.pattern = json.pattern
  else if (json.pattern !== undefined) throw wrong(place, 'pattern', 'a string')
  if (typeof json.format === 'string') assertions.format = json.format
  if (typeof json.uniqueItems === 'boolean') assertions.uniqueItems = json.uniqueItems
  else if (json.uniqueItems !== undefined) throw wrong(place, 'uniqueItems', 'a boolean')
  if (isStrings(json.required)) assertions.required = json.required
  else if (json.required !== undefined) throw wrong(place, 'required', 'an array of names')
  const dependent = ['dependencies', 'dependentRequired'].flatMap(keyword =>
    keysOf(json, keyword, place).flatMap(name => {
      const names = (json[keyword] as JsonObject)[name]
      if (isStrings(names)) return [[name, names] as const]
      if (keyword === 'dependencies') return []
      throw wrong(place, keyword, 'an object with arrays of names')
    }),
  )
  if (dependent.length > 0) assertions.dependentRequired = Object.fromEntries(dependent)
}

function keysOf(json: JsonObject, keyword: string, place: Place): string[] {
  const map = json[keyword] ?? {}
  if (!isObject(map)) throw wrong(place, keyword, 'an object')
  return Object.keys(map)
}

function readSubschemas(
  { one, lists, maps }: Node,
  json: JsonObject,
  place: Place,
  nodeAt: (...keys: (string | number)[]) => Node,
): void {
  const isTuple = Array.isArray(json.items)
  for (const keyword of schemaKeywords) {
    const key = isTuple && keyword === 'items' ? 'additionalItems' : keyword
    if (json[key] !== undefined) one[keyword] = nodeAt(key)
  }
  for (const keyword of listKeywords) {
    const key = isTuple && keyword === 'prefixItems' ? 'items' : keyword
    const list = json[key]
    if (Array.isArray(list)) lists[keyword] = list.map((_, index) => nodeAt(key, index))
    else if (list !== undefined) throw wrong(place, key, 'an array of schemas')
  }
  for (const keyword of mapKeywords) {
    const map = new Map(keysOf(json, keyword, place).map(name => [name, nodeAt(keyword, name)]))
    for (const name of keyword === 'dependentSchemas' ? keysOf(json, 'dependencies', place) : []) {
      const isNames = isStrings((json.dependencies as JsonObject)[name])
      if (!isNames) map.set(name, nodeAt('dependencies', name))
    }
    if (map.size > 0) maps[keyword] = map
  }
}
