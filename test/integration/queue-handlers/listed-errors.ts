// A module that lists its error classes for an exact worker without a definition.

import type { JobHandler } from '@klamm/client'

class Declined extends Error {}

export const errors = { Declined }

const handler: JobHandler = (_, { step }) =>
  step.run('pay', () => Promise.reject(new Declined())).catch(error => error instanceof Declined)

export default handler
