// Turns `step.invoke` of a definition's job into an ordinary one. Job threads import this file.

import { type JobLink, linkOf } from '../definitions/definitions.ts'
import type { StepRequest } from './step-host.ts'

type Invocation = Extract<StepRequest, { kind: 'invoke' }>

const links = new WeakMap<StepRequest, JobLink>()

export function invocationOf(request: Invocation): Invocation {
  const link = linkOf(request.queue)
  if (link === undefined) return request
  links.set(request, link)
  Object.assign(request, {
    queue: link.target,
    options: { ...link.optionsFor(request.options), name: link.name },
  })
  try {
    return Object.assign(request, link.prepare(request.data))
  } catch (error) {
    return Object.assign(request, { data: undefined, dataError: (error as Error).message })
  }
}

export function resultOf(request: StepRequest, stored: Promise<unknown>): Promise<unknown> {
  const link = links.get(request)
  return link === undefined ? stored : stored.then(value => link.readResult(value))
}
