// Puts odd values anywhere in a JSON body.

import type { Random } from '@klamm/base'

const numbers = [0, 1, -1, 0.5, 1_000, 2 ** 31 - 1, 3_155_760_000_000, 253_402_300_799_999, 1e308]
export const texts = [
  '',
  'x',
  'q',
  '~',
  ' ',
  '\n',
  '"',
  '\ud800',
  '\uffff',
  '__proto__',
  '=',
  '€'.repeat(256),
]
const others = [null, true, [], {}, [[]], { refused: 1 }, JSON.parse('{"__proto__":{"op":"add"}}')]

/** Most replacements keep the type, so that they get past the check of the shape. */
export function distorted(random: Random, value: unknown, probability: number): unknown {
  if (random.chance(probability / 8)) return random.pick<unknown>([...numbers, ...texts, ...others])
  if (Array.isArray(value)) return value.map(each => distorted(random, each, probability))
  if (typeof value === 'object' && value !== null) {
    const kept = Object.entries(value).filter(() => !random.chance(probability / 8))
    return Object.fromEntries(
      kept.map(([key, each]) => [key, distorted(random, each, probability)]),
    )
  }
  if (!random.chance(probability)) return value
  return random.pick<unknown>(typeof value === 'number' ? numbers : texts)
}
