// The operations that add, observe and heal faults.

import { ConfigError } from '@klamm/base/env'
import type { Fault, FaultRule } from '@klamm/cluster'
import { ApiError } from '@klamm/cluster/http/json-api'
import { z } from 'zod'
import {
  action,
  type Call,
  name,
  nothing,
  type Operation,
  operation,
  timeoutMs,
} from './operation.ts'
import { faultRule } from './rule-schemas.ts'

const fault = z
  .object({
    id: z.int(),
    rule: faultRule,
    hits: z
      .int()
      .describe(
        'How many requests or connections the fault has affected. Faults of disks and links count nothing.',
      ),
    isHealed: z.boolean(),
  })
  .meta({ id: 'Fault' })

function shown({ cluster }: Call, { id, rule, hits }: Fault): z.input<typeof fault> {
  const isHealed = !cluster.faults.list().some(each => each.id === id)
  return { id, rule: { ...rule }, hits, isHealed }
}

const addFault = operation({
  name: 'addFault',
  method: 'post',
  path: '/faults',
  summary: 'Adds a fault, and returns when it is in effect.',
  body: z.custom<FaultRule>(),
  documentedBody: faultRule,
  result: fault,
  async run(call, rule) {
    const added = await call.cluster.faults.add(rule).catch((error: unknown) => {
      throw error instanceof ConfigError ? new ApiError('INVALID_REQUEST', error.message) : error
    })
    call.session.remember(added)
    return shown(call, added)
  },
})

const listFaults = operation({
  name: 'listFaults',
  method: 'get',
  path: '/faults',
  summary: 'Lists the faults that are not healed.',
  body: nothing,
  result: z.object({ faults: z.array(fault) }),
  run: call => ({ faults: call.cluster.faults.list().map(each => shown(call, each)) }),
})

const healFaults = action({
  name: 'healFaults',
  method: 'delete',
  path: '/faults',
  summary: 'Heals all faults.',
  body: nothing,
  run: ({ cluster }) => cluster.faults.heal(),
})

/** An operation on one fault, which returns the fault's state afterwards. */
function onFault<Body extends z.ZodType>(
  described: Omit<Operation<Body>, 'result' | 'run'>,
  run: (fault: Fault, body: z.output<Body>, signal: AbortSignal) => unknown,
): Operation {
  return operation({
    ...described,
    result: fault,
    async run(call, body) {
      const found = call.session.fault(call.id)
      await run(found, body, call.signal)
      return shown(call, found)
    },
  })
}

const getFault = onFault(
  {
    name: 'getFault',
    method: 'get',
    path: '/faults/{id}',
    summary: 'Returns a fault with its hits, also after it was healed.',
    body: nothing,
  },
  () => undefined,
)

const healFault = onFault(
  {
    name: 'healFault',
    method: 'delete',
    path: '/faults/{id}',
    summary: 'Heals one fault.',
    body: nothing,
  },
  fault => fault.heal(),
)

const waitForHit = onFault(
  {
    name: 'waitForHit',
    method: 'post',
    path: '/faults/{id}/hit',
    summary: 'Returns when the fault has had `count` hits since it was added.',
    body: z.strictObject({ count: z.int().min(1).default(1), timeoutMs }),
    isWait: true,
  },
  (fault, options, signal) => fault.hit({ ...options, signal }),
)

const releaseFault = onFault(
  {
    name: 'releaseFault',
    method: 'post',
    path: '/faults/{id}/release',
    summary: 'Ends a hold, and lets the held requests or responses go.',
    body: nothing,
  },
  fault => fault.release(),
)

const names = z.array(z.string()).readonly()

const request = z.object({
  timestamp: z.int().describe('When the broker received it, in ms since the epoch.'),
  brokerId: z.int(),
  api: z.string(),
  apiVersion: z.int(),
  clientId: z.string(),
  topics: names,
  partitions: z.array(z.object({ topic: z.string(), partition: z.int() })).readonly(),
  groupIds: names,
  transactionalIds: names,
})

const listRequests = operation({
  name: 'listRequests',
  method: 'get',
  path: '/faults/{id}/requests',
  summary: 'Lists the last requests that the fault has hit, oldest first, without payloads.',
  body: nothing,
  result: z.object({ requests: z.array(request) }),
  run: ({ session, id }) => ({ requests: [...session.fault(id).requests] }),
})

const expireMember = operation({
  name: 'expireMember',
  method: 'post',
  path: '/expire-member',
  summary: 'Removes members from a group, as if their sessions had timed out.',
  body: z.strictObject({ groupId: name, memberId: name.optional(), clientId: name.optional() }),
  result: z.object({ memberIds: z.array(z.string()) }),
  run: async ({ cluster }, member) => ({ memberIds: await cluster.faults.expireMember(member) }),
})

const heal = action({
  name: 'heal',
  method: 'post',
  path: '/heal',
  summary: 'Heals all faults, and resumes or restarts every broker. The data stays.',
  body: nothing,
  run: ({ helpers, session }) => session.alone('a heal', () => helpers.heal()),
})

export const faultOperations: readonly Operation[] = [
  addFault,
  listFaults,
  healFaults,
  getFault,
  healFault,
  waitForHit,
  releaseFault,
  listRequests,
  expireMember,
  heal,
]
