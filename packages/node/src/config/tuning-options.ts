// The schemas of the options that a broker declares in `Tuning`.

import { type Tuning, tuningSettings } from '@klamm/broker/config'
import { z } from 'zod'

type Shape<Schema> = { [Name in keyof Tuning]: Schema }

function shapeOf<Schema>(
  schemaOf: (setting: (typeof tuningSettings)[keyof Tuning]) => Schema,
): Shape<Schema> {
  const entries = Object.entries(tuningSettings).map(([name, each]) => [name, schemaOf(each)])
  return Object.fromEntries(entries)
}

/** For the spec of a cluster on one host. */
export const optionalTuning = shapeOf(() => z.number().positive().optional())

/** For a broker's own settings. */
export const defaultedTuning = shapeOf(setting =>
  z.number().positive().default(setting.default).describe(setting.description),
)
