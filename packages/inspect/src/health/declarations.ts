// The warning that a process without a worker, often an older build, has changed a queue.

import type { Replaced } from '@klamm/protocol/declarations'

export function replacedWarnings(queue: string, replaced: Replaced | undefined): string[] {
  if (replaced === undefined) return []
  const names = [
    ...replaced.schedulers.map(id => `the scheduler ${JSON.stringify(id)}`),
    ...replaced.settings.map(name => `the setting ${JSON.stringify(name)}`),
  ]
  return [
    `queue ${queue}: a process without a worker has changed or removed what a worker declared: ${names.join(', ')}. Unless that was intended, restart a worker. With defaults: '0.7', only workers make such changes.`,
  ]
}
