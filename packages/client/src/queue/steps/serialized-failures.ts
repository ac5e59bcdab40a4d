// The failure of a step in a queue with the serializer `steps`. Only the error's name stays plain
// text, because its message and stack may quote what the serializer protects.

import { KafkaError } from '../../errors.ts'
import type { ErrorFields } from '../common/thrown.ts'
import type { StepFormat } from '../store/step-format.ts'

const shortMessageLength = 1_000

/** The fields that replace those of the plain failure. Throws if the serializer fails. */
export function serializedFailure(
  format: StepFormat,
  job: string,
  fields: ErrorFields,
  plain: string | undefined,
  replay?: 'exact',
): { readonly error: string; readonly stack: undefined; readonly thrown: string | undefined } {
  const error = `${fields.name}: (hidden by the queue option steps)`
  if (plain === undefined) return { error, stack: undefined, thrown: undefined }
  let thrown = format.encodeThrown(plain, job)
  // In an exact job, a replay must get the same error as this run.
  if (replay === undefined) thrown ??= format.encodeThrown(shortened(fields), job)
  if (thrown !== undefined) return { error, stack: undefined, thrown }
  throw new KafkaError('MESSAGE_TOO_LARGE', `the serialized error of job ${job} is too large`)
}

function shortened(fields: ErrorFields): string {
  return JSON.stringify({ error: withCodeOnly(fields), className: 'Error', isPartial: true })
}

/** Without its causes and its other properties. */
export function withCodeOnly(fields: ErrorFields): ErrorFields {
  const { code } = fields.properties
  return {
    ...fields,
    message: fields.message.slice(0, shortMessageLength),
    frames: [],
    properties: code === undefined ? {} : { code },
    cause: undefined,
    errors: undefined,
  }
}
