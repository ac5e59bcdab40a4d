// Client quotas.

import { Hono } from 'hono'
import { z } from 'zod'
import type { AlterQuotaRequest, Quota } from '../../api/quotas.ts'
import type { ConsoleEnv } from '../context.ts'
import { bodyOf } from '../input.ts'
import { pageOf } from '../paging.ts'

const name = z.string().max(1_000).nullable().optional()

const alterQuota: z.ZodType<AlterQuotaRequest> = z.strictObject({
  entity: z
    .strictObject({ user: name, clientId: name, ip: name })
    .refine(entity => Object.keys(entity).length > 0, {
      error: 'must have a user, a clientId or an ip',
    }),
  limits: z
    .record(z.string().max(100), z.number().min(0).nullable())
    .refine(limits => Object.keys(limits).length > 0, { error: 'must have at least one limit' }),
})

export const quotaRoutes = new Hono<ConsoleEnv>()
  .get('/quotas', async c => {
    const { admin, cached } = c.var.context
    const quotas = await cached('quotas', 1_000, call => admin.describeQuotas({}, call))
    const names = ({ entity: { ip, user, clientId } }: Quota): string =>
      [ip, user, clientId].map(each => (each === null ? ' default' : (each ?? ''))).join('\n')
    return c.json(pageOf<Quota>(c, quotas, { search: names, sort: { entity: names } }))
  })
  .patch('/quotas', async c => {
    const { admin, call } = c.var.context
    const { entity, limits: given } = await bodyOf(c, alterQuota)
    const limits = Object.entries(given).map(([key, value]) => [key, value ?? undefined] as const)
    await admin.alterQuotas({ quotas: [{ entity, limits: Object.fromEntries(limits) }] }, call)
    return c.json({})
  })
