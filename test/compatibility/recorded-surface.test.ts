import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { isAfterRecorded, recordedSurface, surfaceFile } from './recorded-surface.ts'
import { readRecorded } from './release-files.ts'
import { surfaceText } from './surface.ts'

// The hashes are those of the complete listings, which these releases recorded themselves.
test.each([
  ['0.1.0', 'de3269a450d438f7'],
  ['0.2.0', '19631f5660a1b2eb'],
  ['0.3.0', '088e82c82132a91c'],
  ['0.4.0', '2bb4fae94e3f0a64'],
  ['0.5.0', 'cc8a37a3087e2329'],
  ['0.6.0', '7a714f2cf9770027'],
  ['0.7.0', '6b85b206ac84410d'],
  ['0.8.0', 'b8dea363836b701b'],
])('the changes up to %s add up to its whole surface', (release, expected) => {
  const surface = recordedSurface(release)
  expect(hash('sha256', surfaceText(surface)).slice(0, 16)).toBe(expected)
  expect(surfaceFile(release, surface)).toBe(readRecorded(release, 'surface.txt'))
})

test('a release can be recorded only after all others, in numeric order', () => {
  expect(['0.6.1', '0.7.0', '100.0.0'].map(isAfterRecorded)).toEqual([false, false, true])
  expect(surfaceText(recordedSurface('0.10.0'))).toContain('defineTopic')
})
