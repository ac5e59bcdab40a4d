// The failure of a step in a queue with the serializer `steps`. Only the error's name stays plain
// text, because its message and stack may quote what the serializer protects.

import { KafkaError } from '../../errors.ts'
import type { ErrorFields } from '../errors/thrown.ts'
import type { StepFormat } from '../store/step-format.ts'

/** The fields that replace those of the plain failure. Throws if the serializer fails. */
export function serializedFailure(
  format: StepFormat,
  job: string,
  fields: ErrorFields,
  plain: string | undefined,
): { readonly error: string; readonly stack: undefined; readonly thrown: string | undefined } {
  const error = `${fields.name}: (hidden by the queue option steps)`
  if (plain === undefined) return { error, stack: undefined, thrown: undefined }
  const thrown = format.encodeThrown(plain, job)
  if (thrown !== undefined) return { error, stack: undefined, thrown }
  throw new KafkaError('MESSAGE_TOO_LARGE', `the serialized error of job ${job} is too large`)
}
