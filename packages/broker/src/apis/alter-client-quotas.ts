// AlterClientQuotas (49, KIP-546): sets quotas for users, client ids and IP addresses. Runs on the
// active controller.

import { AlterClientQuotas, errorCodes } from '@klamm/protocol'
import type { QuotaAlteration } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const alterClientQuotas = handler({
  schema: AlterClientQuotas,
  versions: [0, 1],
  runsOn: 'controller',
  async handle({ controller }: Needs, _context, { entries, validateOnly }) {
    const alterations = entries.map(
      ({ entity, ops }): QuotaAlteration => ({
        entity: entity.map(({ entityType, entityName }) => {
          return { type: entityType, name: entityName ?? undefined }
        }),
        changes: ops.map(({ key, value, remove }) => ({ key, value: remove ? undefined : value })),
      }),
    )
    const results = await controller.run(active =>
      active.alterClientQuotas(alterations, validateOnly),
    )
    return {
      throttleTimeMs: 0,
      entries: results.map(({ error, message }, index) => ({
        errorCode: errorCodes[error],
        errorMessage: message ?? null,
        entity: entries[index]?.entity ?? [],
      })),
    }
  },
  refuse: ({ entries }, errorCode) => ({
    throttleTimeMs: 0,
    entries: entries.map(({ entity }) => ({ errorCode, errorMessage: null, entity })),
  }),
})
