// What a change of many jobs would reach: their errors, and the jobs that depend on them.

import type { JobCount } from '../../../src/api/bulk-jobs.ts'
import { Notice } from '../../components/states.tsx'
import { Code, Plain } from '../../components/text.tsx'
import { count, plural } from '../../lib/format.ts'

const maxErrors = 5

export function MatchedErrors({ errors }: Pick<JobCount, 'errors'>) {
  if (errors.length === 0) return null
  const shown = errors.slice(0, maxErrors)
  return (
    <ul class="plain-list small" aria-label="Errors of these jobs">
      {shown.map(group => (
        <li key={group.id}>
          <strong>{count(group.count)}</strong> with{' '}
          <Code text={group.pattern || 'no message'} maxLength={700} />
        </li>
      ))}
      {errors.length > maxErrors && <li>and {plural(errors.length - maxErrors, 'other error')}</li>}
      {shown.some(({ pattern }) => pattern.includes('*')) && (
        <li class="muted">* stands for any id, number or address.</li>
      )}
    </ul>
  )
}

export function Dependents({ needed }: Pick<JobCount, 'needed'>) {
  if (needed === undefined) return null
  return (
    <Notice tone="warn">
      <strong>Other jobs depend on {count(needed.jobs)} of these.</strong> Unless they handle the
      failure, they die or stay dead, and so do the jobs that depend on them. They include:
      <ul>
        {needed.by.map(({ queue, id }) => (
          <li key={`${queue} ${id}`}>
            <Plain text={id} maxLength={80} /> in <Plain text={queue} maxLength={60} />
          </li>
        ))}
      </ul>
    </Notice>
  )
}
