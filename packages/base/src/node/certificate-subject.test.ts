// Tests the formatting of certificate subjects as Kafka principal names. The expected names in the
// first table are those that Java 17 prints.

import { expect, test } from 'vitest'
import { certificateOf, type SubjectAttribute } from '../testing/certificate-of.ts'
import { subjectNames } from './certificate-subject.ts'

const [utf8, printable, teletex, ia5, universal, bmp] = [0x0c, 0x13, 0x14, 0x16, 0x1c, 0x1e]
const cn = (value: string | Uint8Array, tag = utf8): SubjectAttribute => ['550403', tag, value]
const bmpOf = (text: string) => cn(Buffer.from(text, 'utf16le').swap16(), bmp)
const namesOf = (...rdns: SubjectAttribute[][]) => subjectNames(certificateOf(rdns))

test.each<[string, string | undefined, SubjectAttribute[][]]>([
  ['CN=a,O=X,C=DE', undefined, [[['550406', printable, 'DE']], [['55040a', utf8, 'X']], [cn('a')]]],
  ['1.2.840.113549.1.9.1=#1603614062', 'emailAddress=a@b', [[['2a864886f70d010901', ia5, 'a@b']]]],
  ['2.5.4.5=#13023432', 'serialNumber=42', [[['550405', printable, '42']]]],
  ['2.999.1=#0c0178', '2.999.1=x', [[['883701', utf8, 'x']]]],
  [`2.25.${2n ** 70n}=#0c0178`, `2.25.${2n ** 70n}=x`, [[[`6981${'80'.repeat(9)}00`, utf8, 'x']]]],
  ['STREET=Main 1', 'street=Main 1', [[['550409', utf8, 'Main 1']]]],
  [
    'UID=u,DC=org',
    undefined,
    [[['0992268993f22c640119', ia5, 'org']], [['0992268993f22c640101', utf8, 'u']]],
  ],
  ['CN=a+OU=b', 'CN=a + OU=b', [[cn('a'), ['55040b', utf8, 'b']]]],
  ['CN=a\\,b\\+\\<\\>\\;\\"\\\\', undefined, [[cn('a,b+<>;"\\')]]],
  ['CN=a\\=b\\#', 'CN=a=b#', [[cn('a=b#')]]],
  ['CN=\\ \\ a b\\ \\ ', 'CN=\\  a b \\ ', [[cn('  a b  ')]]],
  ['CN=a\nb', 'CN=a\\0Ab', [[cn('a\nb')]]],
  ['CN=Müller 日本', undefined, [[cn('Müller 日本')]]],
  ['CN=\\00a\\00b', 'CN=ab', [[bmpOf('ab')]]],
  ['CN=#1c0400000061', 'CN=a', [[cn(Uint8Array.of(0, 0, 0, 0x61), universal)]]],
])('%j has the alias %j', (name, alias, rdns) => {
  expect(namesOf(...rdns)).toEqual({ name, alias })
})

test.each<[string, SubjectAttribute[][], SubjectAttribute[][]]>([
  ['a comma and two RDNs', [[cn('a,CN=b')]], [[cn('b')], [cn('a')]]],
  ['a plus and two values', [[cn('a + CN=b')]], [[cn('a'), cn('b')]]],
  ['hex and text', [[['883701', utf8, '#0c0178']]], [[['883701', utf8, 'x']]]],
  // Java prints the same name for both subjects in each of the following pairs.
  [
    'two Latin-1 letters',
    [[cn(Buffer.from('Müller', 'latin1'), teletex)]],
    [[cn(Buffer.from('Möller', 'latin1'), teletex)]],
  ],
  ['a BMPString whose bytes are ASCII', [[bmpOf('\u726f\u6f74')]], [[cn('root')]]],
  ['NULs and a BMPString', [[cn('\0a')]], [[bmpOf('a')]]],
])('different subjects get different names and aliases: %s', (_what, one, other) => {
  const [first, second] = [one, other].map(rdns => Object.values(namesOf(...rdns) ?? {}))
  expect(first).not.toEqual([])
  expect(first?.filter(name => name !== undefined && second?.includes(name))).toEqual([])
})

test('an empty subject has no name', () => {
  expect(namesOf()).toBeUndefined()
})
