// Describes the rules of faults, for the OpenAPI document and the flags of `klamm fault add`. The
// rules are validated by `faults.add`, so that every language gets the same errors.

import { requiredKeys, ruleKeys } from '@klamm/cluster/internal/faults/rule-checks'
import { z } from 'zod'

const whole = (least: number) => z.int().min(least)

export const ruleFields = {
  api: z.string().describe('the name of a Kafka API, such as Produce'),
  brokerId: whole(0).describe('only this broker'),
  peerId: whole(0).describe('only the link between that broker and this one'),
  topic: z.string().describe('only requests for this topic'),
  partition: whole(0).describe('only requests for this partition of the topic'),
  groupId: z.string().describe('only requests for this group'),
  transactionalId: z.string().describe('only requests with this transactional id'),
  clientId: z.string().describe('only clients with this client id'),
  skip: whole(0).describe('let this many matching requests pass first'),
  count: whole(1).describe('affect only this many requests in the whole cluster'),
  times: whole(1).describe('affect only this many requests at each broker'),
  share: z
    .number()
    .positive()
    .max(1)
    .describe('the fraction of requests or packets affected, or of the time that a broker runs'),
  forMs: whole(1).describe('heal the fault after this many ms'),
  error: z.string().describe('the name of a Kafka error, such as NOT_ENOUGH_REPLICAS'),
  readDelayMs: z.number().min(0).describe('the delay of each read of old records from disk'),
  delayMs: z.number().min(0).describe('the delay of each response, packet or write'),
  loses: z.enum(['request', 'answer']).describe('close the connection, so that this is lost'),
  at: z.enum(['request', 'response']).describe('what is held; by default the request'),
  how: z.enum(['silent', 'reset']).describe('how clients are cut off; by default silent'),
  maxVersion: whole(-1).describe('the newest version of the API that remains; -1 for none'),
  limit: whole(1).max(10_000).describe('how many of the last requests are kept'),
}

type Field = keyof typeof ruleFields

export const faultKinds = Object.keys(ruleKeys) as (keyof typeof ruleKeys)[]

function ruleOf(kind: keyof typeof ruleKeys) {
  const keys: readonly Field[] = ruleKeys[kind]
  const fields = keys.map(key => {
    return [key, requiredKeys[kind]?.includes(key) ? ruleFields[key] : ruleFields[key].optional()]
  })
  const id = `${kind.replace(/^./, first => first.toUpperCase())}Rule`
  return z.strictObject({ kind: z.literal(kind), ...Object.fromEntries(fields) }).meta({ id })
}

export const faultRule = z.xor(faultKinds.map(ruleOf)).meta({ id: 'FaultRule' })
