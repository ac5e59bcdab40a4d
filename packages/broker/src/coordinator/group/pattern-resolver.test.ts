import { expect, test } from 'vitest'
import { metadataOf } from '../../apis/testing/metadata.ts'
import { PatternResolver } from './pattern-resolver.ts'

test('a pattern is not matched if it was dropped or requested again while queued', async () => {
  const { image } = metadataOf([{ name: 't', id: 'AAAAAAAAAAAAAAAAAAAABQ', leaders: [1] }])
  const resolver = new PatternResolver({
    image: () => image,
    metadataVersion: () => 1,
    nextTurn: async () => {},
    isInUse: ({ pattern }) => pattern !== '.*',
  })
  const { signal } = new AbortController()
  const requests = [
    { groupId: 'g', pattern: 't.*' },
    { groupId: 'other', pattern: 't.*' },
    { groupId: 'g', pattern: '.*' },
    { groupId: 'g', pattern: 't.*' },
  ]
  const resolutions = await Promise.all(
    requests.map(each => resolver.resolve({ ...each, mayDescribe: () => true }, signal)),
  )
  const matched = { topics: new Set(['t']), version: 1 }
  expect(resolutions).toEqual([undefined, matched, undefined, matched])
})
