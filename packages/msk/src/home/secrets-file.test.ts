import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { parseSecrets, SecretsFile } from './secrets-file.ts'

const arn = 'arn:aws:secretsmanager:eu-central-1:123456789012:secret:AmazonMSK_ada'

test.each([
  'AmazonMSK_ada:\n  username: ada\n  password: 007',
  '{\n\t"AmazonMSK_ada": {\n\t\t"username": "ada",\n\t\t"password": "007"\n\t}\n}',
  'AmazonMSK_ada: { UserName: " ada", Password: "007" }',
  `${arn}: { username: ada, password: 007 }`,
])('%j is read as written', text => {
  expect([...parseSecrets(text)]).toEqual([['AmazonMSK_ada', { name: 'ada', password: '007' }]])
})

test.each([
  ['', 'must be a map of secrets'],
  ['ada:hunter2', 'must be a map of secrets'],
  ['hunter2: x', 'key 1 must be a secret name that begins with AmazonMSK_'],
  ['AmazonMSK_ada: hunter2', 'AmazonMSK_ada must have a username and a password'],
  ['AmazonMSK_ada: { username: ada, hunter2: x }', 'AmazonMSK_ada: password must be set'],
  ['// hunter2\n{}', 'line 1 is not YAML or JSON'],
  ['AmazonMSK_ada: { username: "a\u200bda", password: hunter2 }', 'invisible character'],
  ['AmazonMSK_ada: { username: ada, password: !hunter2 }', 'line 1, column 43'],
])('%j is rejected without quoting the password', (text, message) => {
  expect(() => parseSecrets(text)).toThrow(message)
  expect(() => parseSecrets(text)).not.toThrow('hunter2')
})

test('a file that becomes invalid keeps its previous secrets, and a valid one can revoke them', () => {
  const directory = temporaryDirectory()
  const path = join(directory, 'secrets.yaml')
  writeFileSync(
    path,
    Buffer.from('\uFEFFAmazonMSK_ada: { username: ada, password: ö }\r\n', 'utf16le'),
  )
  const file = new SecretsFile(path, silentLogger)
  writeFileSync(path, '')
  expect(file.userOf(`${arn}-Ab12Cd`)).toEqual({ name: 'ada', password: 'ö' })
  writeFileSync(path, '{}')
  expect(file.userOf(arn)).toBeUndefined()
})
