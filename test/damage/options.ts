// What the programs of this folder share on their command lines.

import { InvalidArgumentError } from 'commander'

export function parseCount(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('must be an integer from 0 to 999999999')
}
