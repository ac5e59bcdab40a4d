// The API operations that add, remove and list the tags of a cluster.

import { z } from 'zod'
import { badRequest } from '../errors.ts'
import { maxTags } from '../limits.ts'
import { type ClusterRecord, clusterOf, type State } from '../model/state.ts'
import { parse, type Routes } from './route.ts'

type Tags = ClusterRecord['tags']

const key = z
  .string()
  .min(1)
  .max(128)
  .refine(name => !/^aws:/i.test(name), 'must not begin with aws:')

export const tags = z
  .record(key, z.string().max(256))
  .refine(all => Object.keys(all).length <= maxTags, `must have at most ${maxTags} entries`)

const tagRequest = z.strictObject({ tags })

/** Merges `added` into `before`. Throws ApiError if the result has too many tags. */
export function withTags(before: Tags, added: Tags): Tags {
  return parse(tagRequest, { tags: { ...before, ...added } }).tags
}

export function withoutTags(before: Tags, keys: readonly string[]): Tags {
  return Object.fromEntries(Object.entries(before).filter(([name]) => !keys.includes(name)))
}

export const tagRoutes: Routes = {
  ListTagsForResource: [
    'GET /v1/tags/:arn',
    ({ store, arn }) => ({ tags: taggable(store.state, arn).tags }),
  ],
  TagResource: [
    'POST /v1/tags/:arn',
    ({ store, arn, body }) =>
      store.update(draft => {
        const cluster = taggable(draft, arn)
        cluster.tags = withTags(cluster.tags, parse(tagRequest, body).tags)
        return undefined
      }),
  ],
  UntagResource: [
    'DELETE /v1/tags/:arn',
    ({ store, arn, query }) =>
      store.update(draft => {
        const cluster = taggable(draft, arn)
        cluster.tags = withoutTags(cluster.tags, query.getAll('tagKeys'))
        return undefined
      }),
  ],
}

function taggable(state: State, arn: string): ClusterRecord {
  if (arn.includes(':cluster/')) return clusterOf(state, arn)
  throw badRequest(
    'resourceArn must be the ARN of a cluster: only clusters have tags',
    'resourceArn',
  )
}
