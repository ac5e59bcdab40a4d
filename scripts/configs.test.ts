// Checks that the `ignored` and `rejected` flags in the config definitions agree with the code and
// with docs/reference/configuration.md.

import { expect, test } from 'vitest'
import { type ConfigDefinition, isInEffect } from '../packages/broker/src/config/definition.ts'
import {
  brokerDefinitions,
  groupDefinitions,
  topicDefinitions,
} from '../packages/broker/src/config/definitions.ts'
import { filesBelow, readFile } from './repository.ts'

type Definitions = ReadonlyMap<string, ConfigDefinition>

/**
 * Files that do not count as reading a config: tests, the definition tables, and code that sets or
 * describes configs without acting on them.
 */
const notReaders =
  /\.test\.ts$|\/testing\/|config\/broker\/|(topic|group|internal|describe)-configs\.ts$|config\/(effective|broker-key|listener-changes)\.ts$|config-defaults\.ts$|provision\/src\/(settings|broker-types)\.ts$/

const source = filesBelow(
  ['broker', 'node', 'cluster', 'provision'].map(name => `packages/${name}/src`),
  ['.ts'],
)
  .filter(path => !notReaders.test(path))
  .concat('packages/protocol/src/replica-health.ts', 'packages/protocol/src/queue.ts')
  .concat('packages/protocol/src/cluster-health.ts', 'packages/protocol/src/declarations.ts')
  .map(path => readFile(path).replaceAll(/^\s*(\/\/|\/?\*).*$/gm, ''))
  .join('\n')

/**
 * Patterns for config names that the code builds from template strings, such as the leader and
 * follower throttled rates.
 */
const templates = [...source.matchAll(/`((?:[a-z.]|\$\{\w+\})+)`/g)]
  .map(([, text = '']) => text.replaceAll(/\$\{\w+\}/g, '*'))
  .filter(pattern => pattern.split('.').filter(part => /^[a-z]+$/.test(part)).length >= 2)

/** These names occur in the code, but it never uses a value that an operator has set for them. */
const unread = ['process.roles', 'log.dirs', 'compression.lz4.level']

function matches(pattern: string, name: string): boolean {
  return new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '.*')}$`).test(name)
}

function isRead(name: string): boolean {
  if (unread.includes(name)) return false
  // The token validation code omits the `sasl.` prefix from its config names.
  return [name, name.replace(/^sasl\.(?=oauthbearer)/, '')].some(
    form => source.includes(`'${form}'`) || templates.some(pattern => matches(pattern, form)),
  )
}

function namesOf(definitions: Definitions, has: (each: ConfigDefinition) => boolean): string[] {
  return [...definitions.keys()]
    .filter(name => has(definitions.get(name) ?? { type: 'int' }))
    .sort()
}

test('a config is marked as in effect if and only if the code reads it', () => {
  const readOfTopics = [...topicDefinitions.keys()].filter(isRead).sort()
  expect(namesOf(topicDefinitions, isInEffect)).toEqual(readOfTopics)
  const defaults = readOfTopics.flatMap(name => topicDefinitions.get(name)?.synonyms ?? [])
  const readOfBrokers = [...brokerDefinitions.keys()].filter(
    name => isRead(name) || defaults.includes(name),
  )
  expect(namesOf(brokerDefinitions, isInEffect)).toEqual(readOfBrokers.sort())
  expect(namesOf(groupDefinitions, isInEffect)).toEqual([...groupDefinitions.keys()].filter(isRead))
})

/** The manual covers Kafka's internal configs with one sentence. */
function isIgnoredAndPublic({ ignored, internal }: ConfigDefinition): boolean {
  return ignored === true && internal !== true
}

function section(heading: string): string {
  const text = readFile('docs/reference/configuration.md')
  return text.slice(text.indexOf(`\n## ${heading}\n`)).split('\n## ')[1] ?? ''
}

function quotedIn(text: string, linePattern: RegExp): string[] {
  const lines = text.split('\n').filter(line => linePattern.test(line))
  return [...lines.join('').matchAll(/`([^`]+)`/g)].map(([, name = '']) => name)
}

test('the manual lists the rejected configs', () => {
  const all = new Map([...brokerDefinitions, ...topicDefinitions])
  const rejected = namesOf(all, each => each.rejected !== undefined)
  expect(quotedIn(section('Rejected'), /^\|/).sort()).toEqual(rejected)
})

test.each([
  ['broker', brokerDefinitions, /^\|/],
  ['topic', topicDefinitions, /^Topic configs/],
])('the manual lists the %s configs that have no effect', (_kind, definitions, linePattern) => {
  const patterns = quotedIn(section('Without effect'), linePattern)
  const accepted = namesOf(definitions, each => each.rejected === undefined && !each.internal)
  const listed = accepted.filter(name => patterns.some(pattern => matches(pattern, name)))
  expect(listed).toEqual(namesOf(definitions, isIgnoredAndPublic))
  expect(patterns.filter(pattern => !listed.some(name => matches(pattern, name)))).toEqual([])
})

test('the manual names exactly the group configs that have no effect', () => {
  const ignored = namesOf(groupDefinitions, isIgnoredAndPublic)
  const ofStreams = namesOf(groupDefinitions, each => !each.internal).filter(name =>
    name.startsWith('streams.'),
  )
  expect(ignored).toEqual(['share.assignment.interval.ms', ...ofStreams])
})
