// Reads the file of `klamm test --seed`, which has the form of a seed request.

import { ConfigError } from '@klamm/base/env'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { SeededTopics } from '../seed.ts'
import { checkedInput } from './input.ts'
import { seedBody, seededTopicsOf } from './record-operations.ts'

/** Throws ConfigError. */
export function parseSeed(text: string): SeededTopics {
  try {
    return seededTopicsOf(checkedInput(seedBody, JSON.parse(text)))
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof SyntaxError)) throw error
    throw new ConfigError(error.message, { cause: error })
  }
}
