// Parsing of the IAM keys file, its error messages, and reloading it while it is in use.

import fs, { rmSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openKeysFile, parseKeysFile } from './keys-file.ts'

const directory = temporaryDirectory()

const secret = 'top/secret+='
const settings = `aws_access_key_id = KEY1\naws_secret_access_key = ${secret}\n`
const alice = `[alice]\n${settings}`
const key = { accessKeyId: 'KEY1', secretAccessKey: secret, user: 'alice' }

function open(content: string | Uint8Array) {
  const path = join(directory, 'keys')
  writeFileSync(path, content)
  const log = { info: vi.fn(), warn: vi.fn() }
  return { path, log, keys: openKeysFile(path, log) }
}

test.each<[string, string | Uint8Array]>([
  ['comments', `# keys\n; more\n[alice] # admin\n${settings.replaceAll('\n', ' ; note\n')}`],
  ['colons and capitals', alice.replaceAll(/(\w+) =/g, (_, name) => `${name.toUpperCase()}:`)],
  ['quotes and indentation', alice.replaceAll(/(\w+) = (.*)/g, '\t$1="$2" ')],
  ["the settings of AWS's tools", `${alice}region = eu-west-1\naws_session_token = x\n`],
  ['the header of a config file', `[profile alice]\n${settings}`],
  ['a principal', `[old key]\n${settings}principal = user: alice`],
  ['a repeated section', alice + alice],
  ['UTF-16 and CRLF', Buffer.from(`\ufeff${alice.replaceAll('\n', '\r\n')}`, 'utf16le')],
])('accepts a file with %s', (_what, content) => {
  const { keys, log } = open(content)
  expect([keys.get('KEY1'), log.warn.mock.calls]).toEqual([key, []])
})

test.each([
  ['principle = User:billing', "'principle' is unknown and ignored; did you mean principal?"],
  ['user = billing', "'user' is unknown and ignored; the settings are aws_access_key_id"],
  ['admin = true', "'admin' is unknown and ignored; name administrators in super.users"],
  ['c2VjcmV0MTIz==', 'the setting is unknown and ignored'],
])('the unknown setting %j gets a warning', (line, warning) => {
  const { keys, log } = open(alice + line)
  expect(keys.get('KEY1')).toEqual(key)
  expect(log.warn.mock.calls).toEqual([[expect.stringContaining(`keys: line 4: ${warning}`)]])
})

test('the number of warnings is limited', () => {
  const { log } = open(alice + 'note = x\n'.repeat(1_000))
  expect(log.warn.mock.calls.slice(10)).toEqual([[expect.stringContaining('990 more')]])
})

test.each([
  [settings, 'line 1 must be a section header such as [alice]'],
  [`${alice}${secret}`, 'line 4 must be a section header such as [alice] or a setting'],
  [`[bob]\n${alice}`, 'line 1: the section has no aws_access_key_id'],
  ['[alice]\naws_access_key_id = KEY1', 'line 1: the section has no aws_secret_access_key'],
  [alice.replace('KEY1', secret), 'line 2: aws_access_key_id must be 1 to 128'],
  [alice.replace(secret, `${secret} x`), 'line 3: aws_secret_access_key must be'],
  [alice.replace(secret, `${secret}\u200b`), 'line 3: aws_secret_access_key must be'],
  [`${alice}aws_access_key_id = KEY2`, 'line 4: aws_access_key_id is set twice'],
  [`${alice}[bob]\n${settings}`, 'line 4: an earlier section has the same aws_access_key_id'],
  [`[]\n${settings}`, 'line 1: the user name must be'],
])('the error for %j gives the line and no secret', (text, message) => {
  const parse = () => parseKeysFile(text, 'keys')
  expect(parse).toThrow(ConfigError)
  expect(parse).toThrow(`keys: ${message}`)
  expect(parse).not.toThrow(secret)
})

test('a read that fails with a transient error is retried, and logged once', () => {
  const { path, log, keys } = open(alice)
  writeFileSync(path, '')
  const restore = (): void => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  }
  onTestFinished(restore)
  vi.spyOn(fs, 'openSync').mockImplementation(() => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' })
  })
  syncBuiltinESMExports()
  const meanwhile = [keys.get('KEY1'), keys.get('KEY1')]
  restore()
  expect([...meanwhile, keys.get('KEY1')]).toEqual([key, key, undefined])
  expect(log.warn).toHaveBeenCalledTimes(1)
})

test('a file without keys is rejected at startup', () => {
  expect(() => open('# nothing yet\n')).toThrow('has no access keys')
})

test('a change applies to the next look-up, and a broken file keeps the previous keys', () => {
  const { path, log, keys } = open(alice)
  writeFileSync(path, alice.replace('KEY1', 'KEY22'))
  expect([keys.get('KEY1'), keys.get('KEY22')?.user]).toEqual([undefined, 'alice'])
  for (const [i, spoil] of [() => writeFileSync(path, secret), () => rmSync(path)].entries()) {
    spoil()
    expect([keys.get('KEY1'), keys.get('KEY22')?.user]).toEqual([undefined, 'alice'])
    expect(log.warn).toHaveBeenCalledTimes(i + 1)
  }
  writeFileSync(path, '')
  expect(keys.get('KEY22')).toBeUndefined()
  expect(JSON.stringify([log.warn.mock.calls, log.info.mock.calls])).not.toContain(secret)
})
