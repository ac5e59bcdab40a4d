// Decodes the value of a step that has ended.

import { present } from '@klamm/base'
import type { JobAddress, JobStep } from '@klamm/protocol/jobs'
import { KafkaError } from '../../../errors.ts'
import { whenPrepared } from '../../backend/preparing.ts'
import { queueNameOf } from '../../common/topics.ts'
import { hasCode } from '../../errors/errors.ts'
import { bytesOf } from '../../store/job-format.ts'
import type { QueueReference } from '../../types/flow-types.ts'
import type { StepClaim } from './step-claim.ts'

export function childError({ id, topic }: JobAddress, error: string): KafkaError {
  return new KafkaError(
    'ERR_JOB_FAILED',
    `job ${id} in queue ${queueNameOf(topic)} failed: ${error}`,
  )
}

export async function readValue(
  claim: StepClaim,
  step: JobStep | undefined,
  queue: QueueReference | undefined,
): Promise<unknown> {
  const { id } = claim.held.job
  const { name, kind, value, error, child } = present(step, 'a step ends before it is read')
  if (error !== undefined && child !== undefined) throw childError(child, error)
  if (value === undefined) return undefined
  // A timeout is undefined, so a signal without a value is not.
  if (kind === 'event' && value === '') return true
  if (queue === undefined) {
    const { context, format } = claim.store
    if (format.steps.prepares) {
      const prepare = () => format.steps.prepareDecoding([{ kind, value }])
      await whenPrepared(context, prepare, { signal: claim.ended })?.catch(claim.failed)
    }
    return claim.orFail(() => {
      const stored = format.steps.decode(bytesOf(value), `${id} (step ${name})`)
      return claim.values ? claim.values.restore(stored) : stored
    })
  }
  const decoded = claim.host.withStores([queue], 'step.invoke', async ([store]) => {
    const prepare = () => store?.results.prepareDecoding(bytesOf(value))
    await whenPrepared(claim.store.context, prepare, { signal: claim.ended })
    return store?.results.decode(bytesOf(value), child?.id ?? id)
  })
  // Only a result that cannot be decoded is the same failure in every run.
  return await decoded.catch((error: unknown) =>
    hasCode(error, 'ERR_SERIALIZATION') ? Promise.reject(error) : claim.failed(error),
  )
}
